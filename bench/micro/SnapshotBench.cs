using BenchmarkDotNet.Attributes;
using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;

namespace Quorate.Bench;

/// <summary>Measures writing a million znodes to snapshot records, and loading them back. The reported time is per znode.</summary>
/// <remarks>
/// During a snapshot, each batch writes at most 16,384 znodes. So the longest step grows by at most this number times the result of
/// <see cref="Write"/>.
/// </remarks>
public class SnapshotBench
{
    private const int Znodes = 1_000_000, Budget = 16 << 10;

    private readonly Records _records = new();
    private Tree _tree = null!;

    [GlobalSetup]
    public void Grow()
    {
        _tree = BenchmarkTrees.Build(Znodes);
        _tree.BeginSnapshot(_records);
        while (!_tree.Advance(Budget))
            continue;
        _records.Discards = true;
    }

    [Benchmark(OperationsPerInvoke = Znodes)]
    public int Write()
    {
        _tree.BeginSnapshot(_records);
        while (!_tree.Advance(Budget))
            continue;
        return _tree.Count;
    }

    /// <summary>Loads the snapshot records into a new tree. The measurement includes allocating all of the tree's memory.</summary>
    [Benchmark(OperationsPerInvoke = Znodes)]
    public int Load()
    {
        var tree = new Tree(hashKey: 6);
        for (var i = 0; i < _records.Count; i++)
            tree.Load(_records[i]);
        tree.FinishLoad();
        return tree.Count;
    }

    /// <summary>A snapshot sink that stores the records for the load benchmark, or discards them once <c>Discards</c> is set.</summary>
    private sealed class Records : ISnapshotSink
    {
        private readonly Arena _kept = new(1 << 20, int.MaxValue);
        private readonly List<Slice> _slices = [];
        private readonly byte[] _room = new byte[4096];

        public bool Discards { get; set; }

        public int Count => _slices.Count;

        public bool IsFull => false;

        public ReadOnlySpan<byte> this[int position] => _kept[_slices[position]];

        public Span<byte> Record(int length)
        {
            if (Discards)
                return _room.AsSpan(0, length);
            _slices.Add(_kept.Reserve(length));
            return _kept[_slices[^1]];
        }
    }
}
