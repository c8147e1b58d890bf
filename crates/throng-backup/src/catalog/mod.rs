//! The points of one store, from the names of its objects: which can be restored, and which may go. Pure.
//!
//! ```text
//!   base A ◄─ 1 ◄─ 2 ◄─ 3 ◄─ 4         3 also names the base B. Once that is complete,
//!                  ▲    │              3 and 4 no longer need A, 1 and 2.
//!                  3'   ▼              3' was uploaded by a node that then failed.
//!                     base B
//! ```

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    iter,
    time::Duration,
};

use throng_durable::{__private::Timestamp, StoreId};

use crate::{
    BackupsError,
    error::invalid,
    name::{EXTENSION, Kind, Part, Point, PointId},
    time::{Target, local_time},
};

/// The clocks of a node and of the bucket may differ by this much.
const CLOCK_ERROR_MAX: Duration = Duration::from_mins(2);

/// The objects of one store.
#[derive(Debug)]
pub struct Catalog {
    /// The id of the store.
    pub store: StoreId,
    points: BTreeMap<PointId, Listed>,
    /// The name of an object that this release has not written.
    unknown: Option<String>,
    /// When the newest object was written, by the bucket's clock.
    pub(crate) written_at: Timestamp,
}

#[derive(Debug)]
struct Listed {
    point: Point,
    /// They are sorted.
    parts: Vec<Part>,
    bytes: u64,
    has_wrong_size: bool,
}

/// A base, and the points that are restored from it.
#[derive(Debug)]
pub struct Stretch {
    /// They are sorted by time, and include the base.
    pub points: Vec<Point>,
    /// The size of their objects.
    pub bytes: u64,
}

impl Catalog {
    pub(crate) fn new(store: StoreId) -> Catalog {
        Catalog { store, points: BTreeMap::new(), unknown: None, written_at: Timestamp(0) }
    }

    /// Hidden files are those of file managers.
    pub(crate) fn add(&mut self, name: &str, bytes: u64) {
        let Some((point, part)) = Point::parse(name) else {
            if name.ends_with(EXTENSION) && !name.starts_with('.') {
                self.unknown = Some(name.to_owned());
            }
            return;
        };
        let listed = self.points.entry(point.id).or_insert(Listed {
            point,
            parts: Vec::new(),
            bytes: 0,
            has_wrong_size: false,
        });
        match listed.parts.binary_search_by_key(&part.number, |known| known.number) {
            Err(place) if listed.point == point => listed.parts.insert(place, part),
            _ => self.unknown = Some(name.to_owned()),
        }
        listed.bytes += bytes;
        listed.has_wrong_size |= bytes != part.bytes;
    }

    /// The points whose objects all exist, the oldest first.
    pub fn stretches(&self) -> Vec<Stretch> {
        let mut by_base = BTreeMap::new();
        for (id, base) in self.bases() {
            let stretch = by_base
                .entry((self.points[&base].point.time, base))
                .or_insert(Stretch { points: Vec::new(), bytes: 0 });
            stretch.points.push(self.points[&id].point);
            stretch.bytes += self.points[&id].bytes;
        }
        for stretch in by_base.values_mut() {
            stretch.points.sort_by_key(|point| point.time);
        }
        by_base.into_values().collect()
    }

    /// Checks that no point lacks an object, and that no object is unknown.
    ///
    /// # Errors
    ///
    /// [`Object`](BackupsError::Object), for the oldest such point.
    pub fn check(&self) -> Result<(), BackupsError> {
        let bases = self.bases();
        if let Some(broken) = self.finished().into_iter().find(|point| !bases.contains_key(&point.id)) {
            self.lineage(broken.id)?;
        }
        self.check_known(Timestamp(u64::MAX))
    }

    /// The point of a target, whether its objects exist or not.
    pub(crate) fn find(&self, target: Target) -> Option<Point> {
        let finished = self.finished();
        match target {
            Target::Point(id) => finished.into_iter().find(|point| point.id == id),
            Target::Time(time) => finished.into_iter().rfind(|point| point.time <= time),
            Target::Latest => {
                // A clock that was set back gives a point an earlier time than its parent.
                let followed =
                    BTreeSet::from_iter(finished.iter().flat_map(|point| [point.parent, point.base]));
                finished.into_iter().rfind(|point| !followed.contains(&Some(point.id)))
            }
        }
    }

    /// The newest point that may have changes from before a time.
    pub(crate) fn covering(&self, time: Timestamp) -> Option<Point> {
        let finished = self.finished();
        let first_after = finished.iter().position(|point| point.began >= time).unwrap_or(usize::MAX);
        let candidates = finished.into_iter().take(first_after.saturating_add(1));
        candidates.rev().find(|point| point.changed_after < time)
    }

    /// Chooses a point that can be restored (U78).
    pub(crate) fn choose(&self, target: Target) -> Result<Point, BackupsError> {
        let point = self
            .find(target)
            .ok_or_else(|| invalid(format_args!("there is no such restore point: {}", self.summary())))?;
        let lineage = self.lineage(point.id)?;
        if !matches!(target, Target::Point(_)) {
            self.check_known(Timestamp(point.time.0 + 1))?;
            self.check_one_history(&lineage)?;
        }
        if target == Target::Latest && point.time > self.written_at.plus(CLOCK_ERROR_MAX) {
            return Err(invalid(format_args!(
                "the point {} is dated {}, which is later than its upload, so it may not be the newest; \
         name a point of `throng store points --all`",
                point.id,
                local_time(point.time)
            )));
        }
        Ok(point)
    }

    /// The base of a point, and the increments up to the point.
    pub(crate) fn lineage(&self, id: PointId) -> Result<Vec<Point>, BackupsError> {
        let mut lineage = Vec::<Point>::new();
        for id in self.ancestors(id) {
            let Some(listed) = self.complete(id) else {
                let listed = self.points.get(&id);
                let name = match listed.filter(|listed| !listed.has_wrong_size) {
                    Some(listed) => format!("*_{id}_* (part {})", listed.consecutive_parts()),
                    None => format!("*_{id}_*"),
                };
                let time = listed.map(|listed| &listed.point).or(lineage.last()).map(|point| point.time);
                return Err(self.bad_object(
                    &name,
                    "is missing or has the wrong size",
                    time.unwrap_or_default(),
                ));
            };
            lineage.push(listed.point);
        }
        lineage.reverse();
        if !lineage[0].is_base() {
            return Err(self.bad_object(&format!("*_{id}_*"), "follows no base", lineage[0].time));
        }
        Ok(lineage)
    }

    pub(crate) fn parts(&self, id: PointId) -> &[Part] {
        &self.points[&id].parts
    }

    pub(crate) fn bytes(&self, id: PointId) -> u64 {
        self.points[&id].bytes
    }

    /// The objects that no restore to a time since `cutoff` needs (U77). No base may be in upload.
    ///
    /// The newest come first, so that an interrupted deletion leaves no point without its base.
    pub(crate) fn expired(&self, cutoff: Timestamp, newest: Option<PointId>) -> Vec<String> {
        let bases = self.bases();
        let finished = self.finished();
        let at_cutoff = finished.iter().rfind(|point| point.time < cutoff && bases.contains_key(&point.id));
        let wanted = finished.iter().filter(|point| point.time >= cutoff).chain(at_cutoff);
        let mut kept = BTreeSet::new();
        for id in wanted.map(|point| point.id).chain(newest) {
            for ancestor in self.ancestors(id) {
                if !kept.insert(ancestor) {
                    break;
                }
            }
        }
        // A recent increment without its last part may be in upload.
        let mut expired = Vec::from_iter(self.points.values().filter(|Listed { point, .. }| {
            !kept.contains(&point.id) && (point.time < cutoff || point.kind != Kind::Increment)
        }));
        expired.sort_by_key(|listed| listed.point.time);
        expired
            .iter()
            .flat_map(|listed| listed.parts.iter().map(|part| listed.point.name(*part)))
            .rev()
            .collect()
    }

    /// The error of an object whose point has this time.
    pub(crate) fn bad_object(&self, name: &str, problem: &str, time: Timestamp) -> BackupsError {
        let restorable = self.bases().into_keys().map(|id| self.points[&id].point);
        let advice = match restorable.filter(|point| point.time < time).max_by_key(|point| point.time) {
            Some(good) => {
                format!("the last good point before it is {}, of {}", good.id, local_time(good.time))
            }
            None => "there is no good point before it".to_owned(),
        };
        BackupsError::Object { name: format!("{}/{name}", self.store), problem: problem.to_owned(), advice }
    }

    pub(crate) fn summary(&self) -> String {
        let finished = self.finished();
        let Some((first, last)) = finished.first().zip(finished.last()) else {
            return format!("the store {} has no complete backup", self.store);
        };
        format!(
            "the store {} has points from {} to {}",
            self.store,
            local_time(first.time),
            local_time(last.time)
        )
    }

    /// The points that could be restored once, the oldest first. An interrupted upload is no such point.
    fn finished(&self) -> Vec<Point> {
        let bases = self.bases();
        let is_finished = |listed: &&Listed| match listed.point.kind {
            Kind::Provisional => bases.contains_key(&listed.point.id),
            Kind::Base | Kind::Increment => listed.has_last_part(),
        };
        let mut points = Vec::from_iter(self.points.values().filter(is_finished).map(|listed| listed.point));
        points.sort_by_key(|point| point.time);
        points
    }

    /// Each point that can be restored, with its base.
    fn bases(&self) -> BTreeMap<PointId, PointId> {
        let mut successors = BTreeMap::<_, Vec<_>>::new();
        for &id in self.points.keys().filter(|id| self.complete(**id).is_some()) {
            successors.entry(self.predecessor(id)).or_default().push(id);
        }
        let mut bases = BTreeMap::new();
        for base in successors.remove(&None).unwrap_or_default() {
            let mut reached = vec![base];
            while let Some(id) = reached.pop() {
                bases.insert(id, base);
                reached.extend(successors.remove(&Some(id)).unwrap_or_default());
            }
        }
        bases
    }

    /// It begins with the point, and also ends if forged names form a cycle.
    fn ancestors(&self, id: PointId) -> impl Iterator<Item = PointId> {
        iter::successors(Some(id), |id| self.predecessor(*id)).take(self.points.len() + 1)
    }

    fn predecessor(&self, id: PointId) -> Option<PointId> {
        let Point { parent, base, .. } = self.points.get(&id)?.point;
        let has_parent = parent.is_some_and(|parent| self.points.contains_key(&parent));
        base.filter(|base| self.complete(*base).is_some() || !has_parent).or(parent)
    }

    fn complete(&self, id: PointId) -> Option<&Listed> {
        self.points.get(&id).filter(|listed| {
            !listed.has_wrong_size
                && listed.has_last_part()
                && listed.consecutive_parts() == listed.parts.len()
        })
    }

    /// An object of a later release may be a newer point.
    pub(crate) fn check_known(&self, time: Timestamp) -> Result<(), BackupsError> {
        let Some(name) = &self.unknown else { return Ok(()) };
        Err(self.bad_object(
            name,
            "is of a later release, or else a foreign file that has to be removed",
            time,
        ))
    }

    /// A node that fails leaves at most one increment beside the lineage. A cloned machine leaves more.
    fn check_one_history(&self, lineage: &[Point]) -> Result<(), BackupsError> {
        let (Some(base), Some(chosen)) = (lineage.first(), lineage.last()) else { return Ok(()) };
        // A store that was rolled back does not know its latest points.
        let known_until = if base.changed_after == Timestamp(0) { base.time } else { base.changed_after };
        let own = BTreeSet::from_iter(lineage.iter().map(|point| point.id));
        let mut beside = self.finished();
        beside.retain(|point| point.kind != Kind::Provisional && !own.contains(&point.id));
        beside.retain(|point| known_until < point.began && point.time < chosen.time);
        let ids = BTreeSet::from_iter(beside.iter().map(|point| Some(point.id)));
        let Some(rival) = beside.iter().rfind(|point| ids.contains(&point.parent)) else { return Ok(()) };
        Err(invalid(format_args!(
            "two copies of the store have written backups, as after a machine was cloned or rolled \
             back; name the point that you mean: {} of {}, or {} of {}",
            chosen.id,
            local_time(chosen.time),
            rival.id,
            local_time(rival.time),
        )))
    }
}

impl Listed {
    fn has_last_part(&self) -> bool {
        self.parts.last().is_some_and(|part| part.is_last)
    }

    fn consecutive_parts(&self) -> usize {
        self.parts.iter().zip(0..).take_while(|(part, number)| part.number == *number).count()
    }
}
