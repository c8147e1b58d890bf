// The rules of live views, with the real client in one Chromium: `node all.mjs http://127.0.0.1:PORT`,
// against `cargo run -p throng-live-tests`. Each file also runs alone.

import "./rendering.mjs";
import "./random_changes.mjs";
import "./processes.mjs";
import "./forms.mjs";
import "./entries.mjs";
import "./records.mjs";
import "./navigation.mjs";
import "./access.mjs";
import "./uploads.mjs";
import "./client.mjs";
import "./boot.mjs";
import "./rejoins.mjs";
import "./destinations.mjs";
import "./overload.mjs";
