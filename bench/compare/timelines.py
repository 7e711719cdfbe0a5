"""Reads the output of SteadyWriter.java, and computes pauses and latencies from it. Times are seconds of time.monotonic."""
import math
from dataclasses import dataclass, field


@dataclass
class Timeline:
    """What one writer saw."""
    sent: list = field(default_factory=list)  # when each write was due
    acknowledged: dict = field(default_factory=dict)  # the time of the reply, by the time when the write was due
    has_expired: bool = False

    def has_written_since(self, moment):
        return any(due >= moment for due in self.acknowledged)

    def latencies(self, start, end, deadline):
        """Yields the latency of each write that was due from start to end. It is infinite without a reply before the deadline.

        A failed write lasts until the writer's next successful one, as if it had been retried.
        """
        reply = math.inf
        for due in reversed(self.sent):
            reply = self.acknowledged.get(due, reply)
            if start <= due < end:
                yield reply - due if reply <= deadline else math.inf


def read_timelines(path, writers):
    timelines = [Timeline() for _ in range(writers)]
    *lines, _incomplete = path.read_text().split('\n')
    for line in lines:
        event, writer, due, now = line.split()
        timeline = timelines[int(writer)]
        if event == 'sent':
            timeline.sent.append(int(due) / 1e9)
        elif event == 'acknowledged':
            timeline.acknowledged[int(due) / 1e9] = int(now) / 1e9
        else:
            timeline.has_expired = True
    return timelines


def longest_pause(timelines, start, end):
    """Returns the longest time in which none of the writers had a write acknowledged."""
    replies = sorted(reply for timeline in timelines for reply in timeline.acknowledged.values() if start < reply < end)
    return max(later - earlier for earlier, later in zip([start, *replies], [*replies, end]))


def p99(timelines, start, end, deadline):
    latencies = sorted(latency for timeline in timelines for latency in timeline.latencies(start, end, deadline))
    return latencies[math.ceil(0.99 * len(latencies)) - 1]
