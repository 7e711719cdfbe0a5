// A story with the player's moves, its frames, and its link: #leader/2.5:cut-3-6/14:repair@20 (times in seconds).

export const FRAME_MS = 100;
export const LAST_FRAME = 6000;

const SLICE_MS = 40;
const secondsOf = frame => frame * FRAME_MS / 1000;

function frameOf(seconds) {
  const frame = Math.round(seconds * 1000 / FRAME_MS);
  if (!(frame >= 0 && frame <= LAST_FRAME))
    throw new Error(`'${seconds}' is not a time from 0 to ${secondsOf(LAST_FRAME)} s`);
  return frame;
}

export class Timeline {
  frames = [];
  #simulator;
  #simulated = null;   // the frame at which the simulator stands; null if it must start again

  constructor(simulator, link) {
    const [path, at] = decodeURIComponent(link.slice(1)).split('@');
    const [story, ...moves] = path.split('/');
    this.#simulator = simulator;
    this.story = story || 'services';
    this.moves = new Map(moves.map(move => move.split(':')).map(([time, move = '']) => [frameOf(time), move]));
    this.linkedFrame = at === undefined ? null : frameOf(at);
  }

  linkTo(frame) {
    const moves = [...this.moves].filter(([at]) => at < frame).map(([at, move]) => `/${secondsOf(at)}:${move}`);
    return `#${this.story}${moves.join('')}@${secondsOf(frame)}`;
  }

  /** Simulates toward a frame for one time slice, so that the page stays responsive. Returns whether the frame is ready. */
  compute(frame) {
    return frame < this.frames.length || this.#simulateTo(frame);
  }

  /** Forgets all that follows a frame. */
  truncate(frame) {
    this.frames.length = frame + 1;
    this.moves = new Map([...this.moves].filter(([at]) => at < frame));
    if (this.#simulated > frame)
      this.#simulated = null;
  }

  /** Simulates toward a frame for one time slice. Returns the scenario up to that frame, or null if another call is needed. */
  scenario(frame) {
    if (!this.#simulateTo(frame))
      return null;
    this.#simulated = null;
    return this.#simulator.Finish();
  }

  #simulateTo(frame) {
    const deadline = performance.now() + SLICE_MS;
    while (this.#simulated !== frame && performance.now() < deadline) {
      if (this.#simulated === null || this.#simulated > frame) {
        this.#simulator.Open(this.story);
        this.#simulated = 0;
      } else {
        this.#simulator.Advance(this.moves.get(this.#simulated++) ?? null);
      }
      this.frames[this.#simulated] ??= JSON.parse(this.#simulator.Read());
    }
    return this.#simulated === frame;
  }
}
