// Plays the courier's phone: while the staff's page lists an order that this user carries, it sends positions.
// A real phone would take them from `navigator.geolocation`.

import { Socket } from "/client/index.js";

const STEP_MS = 500;
const STEP_LENGTH = 5;

const route = document.createElementNS("http://www.w3.org/2000/svg", "path");
route.setAttribute("d", "M20 80H80V40H140V20H180");

async function authToken() {
  const response = await fetch("/socket-token");
  if (!response.ok) throw new Error(`The token was refused with status ${response.status}.`);
  return response.text();
}

const socket = new Socket("/socket", { authToken });

const Ride = {
  mounted() {
    socket.connect();
    this.channel = socket.channel(this.el.id);
    this.channel.join().catch(console.warn);
    let distance = 0;
    this.timer = setInterval(() => {
      distance += STEP_LENGTH;
      const { x, y } = route.getPointAtLength(distance);
      const position = { x: Math.round(x), y: Math.round(y) };
      // The next position replaces one that is lost.
      this.channel.push("moved", position, { timeout: STEP_MS }).catch(() => {});
    }, STEP_MS);
  },

  destroyed() {
    clearInterval(this.timer);
    this.channel.leave();
  },
};

window.liveOptions = { hooks: { Ride } };
