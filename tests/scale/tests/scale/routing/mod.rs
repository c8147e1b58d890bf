//! Broadcasts go only to the nodes that want them (K34 to K36).

mod channels;
mod delivery;
mod gaps;
mod nodes;
mod seeds;
