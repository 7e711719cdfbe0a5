// A story with the player's moves, its frames, and its link: #leader/2.5:cut-3-6/14:repair@20 (times in seconds).

export const FRAME_MS = 100;
export const LAST_FRAME = 6000;

const SLICE_MS = 40;

/** In another version of Quorate a step can take longer. A link waits this many frames for the story to propose its move. */
const PATIENCE_FRAMES = 40;

const secondsOf = frame => frame * FRAME_MS / 1000;

/** A fault in a link. The key names the text that explains it. */
export class LinkError extends Error {
  constructor(key, value) {
    super(`${key}: ${value}`);
    Object.assign(this, { key, value });
  }
}

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;   // a stray percent sign, which is reported with the part of the link that contains it
  }
}

function frameOf(seconds) {
  const frame = Math.round(seconds * 1000 / FRAME_MS);
  if (!(frame >= 0 && frame <= LAST_FRAME))
    throw new LinkError('notATime', seconds);
  return frame;
}

export class Timeline {
  frames = [];
  progress = null;     // how far the last time slice has got, from 0 to 1; null if it has reached its frame
  #simulator;
  #waited = 0;         // the frames for which the link's next move has been postponed
  #simulated = null;   // the frame at which the simulator stands; null if it must start again

  constructor(simulator, link) {
    const [path, at] = decoded(link.slice(1)).split('@');
    const [story, ...moves] = path.split('/');
    this.#simulator = simulator;
    this.story = story || 'services';
    this.moves = new Map(moves.map(move => move.split(':')).map(([time, move = '']) => [frameOf(time), move]));
    this.linkedFrame = at === undefined ? null : frameOf(at);
    if (!simulator.IsStory(this.story))
      throw new LinkError('notAStory', this.story);
    this.#simulateTo(0);
    for (const move of this.moves.values())
      if (!simulator.IsMove(move))
        throw new LinkError('notAMove', move);
  }

  /** Simulates for one time slice, to see whether the story proposes the moves that the link expects. Returns whether that is done. */
  check() {
    const end = () => Math.max(0, ...[...this.moves].filter(([at, move]) => move === 'next' && at < LAST_FRAME).map(([at]) => at + 1));
    return this.compute(end()) && end() < this.frames.length;
  }

  /** Returns the link that opens at a frame. It has the moves before another frame, by default the same. */
  linkTo(frame, movesEnd = frame) {
    const moves = [...this.moves].filter(([at]) => at < movesEnd).map(([at, move]) => `/${secondsOf(at)}:${move}`);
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
    while (this.#simulated !== frame && (this.#simulated === null || performance.now() < deadline)) {
      if (this.#simulated === null || this.#simulated > frame) {
        this.#simulator.Open(this.story);
        this.#simulated = 0;
      } else {
        this.#advance();
      }
      this.frames[this.#simulated] ??= JSON.parse(this.#simulator.Read());
    }
    this.progress = this.#simulated === frame ? null : this.#simulated / frame;
    return this.#simulated === frame;
  }

  #advance() {
    const now = this.#simulated;
    if (this.moves.get(now) === 'next' && !this.frames[now].guide.proposal)
      this.#postponeFrom(now);
    else
      this.#waited = 0;
    this.#simulator.Advance(this.moves.get(now) ?? null);
    this.#simulated++;
  }

  /** Moves the rest of the link one frame later. */
  #postponeFrom(frame) {
    if (this.#waited++ === PATIENCE_FRAMES)
      throw new LinkError('noProposal', secondsOf(frame - PATIENCE_FRAMES));
    this.moves = new Map([...this.moves].map(([at, move]) => [at < frame ? at : at + 1, move]).filter(([at]) => at <= LAST_FRAME));
    if (this.linkedFrame !== null && this.linkedFrame >= frame)
      this.linkedFrame++;
  }
}
