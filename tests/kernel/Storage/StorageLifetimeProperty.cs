using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// Runs random appends, truncations, snapshots and idle periods on a member's storage, with crashes at any disk request, even during
/// recovery. Flushed entries must survive, and the recovered log must be an earlier state of the log.
/// </summary>
public class StorageLifetimeProperty
{
    private enum Operation { Append, Settle, PerformSome, Rest, Truncate, Snapshot, Crash, Kill }

    private static readonly Gen<(Operation Deed, int Size)> GenDeed = Gen.Select(Gen.Frequency(
        (6, Gen.Const(Operation.Append)), (3, Gen.Const(Operation.Settle)), (4, Gen.Const(Operation.PerformSome)),
        (2, Gen.Const(Operation.Rest)),
        (2, Gen.Const(Operation.Truncate)), (1, Gen.Const(Operation.Snapshot)), (2, Gen.Const(Operation.Crash)),
        (1, Gen.Const(Operation.Kill))),
        Gen.Int[0, 900]);

    private sealed class StorageRun(long segmentBytes, ulong seed)
    {
        private readonly SeededRandom _random = new(seed);
        private StorageHarness _folder = StorageHarness.Founded(segmentBytes);
        private List<(string Body, LogPosition At)> _log = [];
        private List<List<(string Body, LogPosition At)>> _histories = [];
        private uint _term = 1;
        private int _snapshot;

        public void Do(Operation operation, int size)
        {
            switch (operation)
            {
                case Operation.Append:
                    var body = $"{_term}:{_log.Count}:" + new string('x', size);
                    _folder.Append(_term, body);
                    _log.Add((body, _folder.Last));
                    break;
                case Operation.Settle:
                    _folder.Settle();
                    Assert.Equal(_folder.Last, _folder.Journal.Flushed);
                    break;
                case Operation.PerformSome:
                    _folder.Submit();
                    for (var i = 0; i < size % 5 && _folder.Disk.Waiting > 0; i++)
                        _folder.PerformOne();
                    break;
                case Operation.Rest:
                    _folder.Rest();
                    Assert.True(_folder.Journal.Idle);
                    break;
                case Operation.Truncate:
                    var keep = _snapshot + (int)_random.Below((ulong)(_log.Count - _snapshot + 1));
                    _histories.Add(_log);
                    _log = _log[..keep];
                    _folder.Last = keep == 0 ? LogPosition.Start : _log[^1].At;
                    _folder.Journal.TruncateAfter(_folder.Last);
                    _term++;
                    break;
                case Operation.Snapshot when _log.Count > 0:
                    _folder.Settle();
                    _snapshot = _log.Count;
                    _folder.TakeSnapshot(1 + size % 3, $"{_snapshot}");
                    break;
                case Operation.Crash or Operation.Kill:
                    Restart(operation == Operation.Crash, size);
                    break;
            }
        }

        private void Restart(bool powerIsLost, int size)
        {
            _folder.Submit();
            for (var i = 0; i < size % 7 && _folder.Disk.Waiting > 0; i++)
                _folder.PerformOne();
            var flushed = _folder.Journal.Flushed;
            End(powerIsLost);
            if (size % 3 == 0)
                new StorageHarness(_folder.Disk).StartAndCrash(size % 11, () => _random.Below(2) == 0);
            _folder = _folder.Restarted();
            Assert.Equal(_snapshot == 0 ? [] : ["header state", $"{_snapshot}", "trailer sum"], _folder.Sink.Snapshot);

            // The recovered log must be a prefix of some version of the log before the crash, and must contain all flushed entries.
            var bodies = _folder.Bodies;
            _histories.Add(_log);
            var origin = _histories.FindLast(log => log.Count >= _snapshot + bodies.Length
                && log.Skip(_snapshot).Take(bodies.Length).Select(entry => entry.Body).SequenceEqual(bodies));
            Assert.True(origin is not null, $"never was: snapshot {_snapshot}, then {Brief(bodies)}");
            _log = origin[..(_snapshot + bodies.Length)];
            Assert.True((ulong)_log.Count >= flushed.Index.Value, $"{flushed.Index} was flushed, {_log.Count} came back");
            Assert.True(flushed.Index == LogIndex.Zero || _log[(int)flushed.Index.Value - 1].At == flushed);
            Assert.Equal(_log.Count == 0 ? LogPosition.Start : _log[^1].At, _folder.Last);
            _histories = [];
            _term++;
        }

        private static string Brief(IEnumerable<string> bodies) => string.Join(' ', bodies.Select(body => body.TrimEnd('x')));

        private void End(bool powerIsLost)
        {
            if (powerIsLost)
                _folder.Disk.Crash(() => _random.Below(2) == 0);
            else
                _folder.Disk.Kill();
        }
    }

    [Fact]
    public void After_random_crashes_recovery_returns_all_flushed_entries_and_only_entries_that_were_appended()
    {
        var segments = Gen.OneOf(Gen.Const(8280L), Gen.Const(10096L), Gen.Const(1L << 20));
        Gen.Select(segments, Gen.ULong, GenDeed.Array[1, 40]).Sample((segmentBytes, seed, operations) =>
        {
            var life = new StorageRun(segmentBytes, seed);
            foreach (var (operation, size) in operations)
                life.Do(operation, size);
            life.Do(Operation.Crash, 0);
        },
        print: run => $"{run.Item1} {run.Item2} " + string.Join(' ', run.Item3.Select(operation => $"{operation.Deed}({operation.Size})")));
    }
}
