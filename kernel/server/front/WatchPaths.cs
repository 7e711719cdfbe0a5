using System.Buffers.Binary;
using System.Numerics;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Fronts;

/// <summary>The watched paths, each stored once. A path's number is stable while the path is watched.</summary>
/// <remarks>
/// The key is the path and not the znode, since a watch may be set before its znode exists. The bytes are in pages, in blocks of a few
/// sizes that are reused, so that setting and triggering watches at a steady load allocates nothing.
/// </remarks>
internal sealed class WatchPaths
{
    public const int None = Tree.None;

    private readonly Slab<WatchedPath> _paths = new();
    private readonly HashChains<WatchedPath> _chains;
    private readonly PathBlocks _blocks = new();
    private readonly ulong _hashKey;

    public WatchPaths(ulong hashKey) => (_hashKey, _chains) = (hashKey, new(_paths));

    /// <summary>The work on paths and watches.</summary>
    public WorkMeter Work { get; } = new();

    /// <summary>The hash of the paths, before its first byte.</summary>
    public Hash64.Prefixes Hash => new(_hashKey);

    /// <summary>The number of watched paths.</summary>
    public int Count => _chains.Count;

    /// <summary>The size of the watched paths, in bytes.</summary>
    public long Stored { get; private set; }

    /// <summary>The data of a path.</summary>
    public ref WatchedPath this[int path] => ref _paths[path];

    /// <summary>Returns the bytes of a path, valid until the next <see cref="Intern"/>.</summary>
    public ReadOnlySpan<byte> Bytes(int path) => _blocks.Read(_paths[path].Block, _paths[path].Length);

    /// <summary>Finds the number of a path, or <see cref="None"/>.</summary>
    public int Find(ReadOnlySpan<byte> bytes) => Count == 0 ? None : Find(bytes, HashOf(bytes));

    /// <summary>Finds a path that has recursive watches, or <see cref="None"/>. Continues the hash of a shorter prefix.</summary>
    public int FindRecursive(ReadOnlySpan<byte> bytes, ref Hash64.Prefixes hash) => Find(bytes, HashOf(bytes, ref hash), onlyRecursive: true);

    /// <summary>Returns the number of a path, and adds the path if it is new.</summary>
    public int Intern(ReadOnlySpan<byte> bytes)
    {
        var hash = HashOf(bytes);
        var path = Find(bytes, hash);
        if (path != None)
            return path;
        path = _paths.Take();
        _paths[path] = new()
        {
            Hash = hash,
            Block = _blocks.Store(bytes),
            Length = bytes.Length,
            First = WatchTable.None,
            Last = WatchTable.None,
        };
        _chains.Add(path);
        Stored += bytes.Length;
        return path;
    }

    /// <summary>Frees the number of a path that is no longer watched.</summary>
    public void Free(int path)
    {
        Invariant.Holds(_paths[path].First == WatchTable.None && _paths[path].DataWatches == 0);
        _chains.Remove(path);
        _blocks.Free(_paths[path].Block, _paths[path].Length);
        Stored -= _paths[path].Length;
        _paths.Return(path);
    }

    private int Find(ReadOnlySpan<byte> bytes, uint hash, bool onlyRecursive = false)
    {
        for (var path = _chains.First(hash); path != None; path = _paths[path].Next)
        {
            ref readonly var found = ref _paths[path];
            if (found.Hash != hash || found.Length != bytes.Length || (onlyRecursive && found.RecursiveWatches == 0))
                continue;
            Work.Touch(bytes.Length);
            if (Bytes(path).SequenceEqual(bytes))
                return path;
        }
        return None;
    }

    private uint HashOf(ReadOnlySpan<byte> bytes)
    {
        var hash = Hash;
        return HashOf(bytes, ref hash);
    }

    private uint HashOf(ReadOnlySpan<byte> bytes, ref Hash64.Prefixes hash)
    {
        Work.Visit(bytes.Length - hash.Consumed);
        return hash.Of(bytes);
    }
}

/// <summary>A watched path and the ends of its list of watches.</summary>
internal struct WatchedPath : IHashed
{
    public uint Hash;
    public int Length;
    public long Block;
    public int First, Last;
    public int DataWatches, RecursiveWatches;
    public int Next;
    public WatchKinds OneShots;   // the kinds of one-shot watches that may be in the list; there are none of other kinds

    readonly uint IHashed.Hash => Hash;

    int ISlot.Next { readonly get => Next; set => Next = value; }
}

/// <summary>The storage for paths: blocks of a few sizes in pages. A path longer than the largest size has its own page.</summary>
internal sealed class PathBlocks
{
    private const int PageBits = 16;
    private const int PageBytes = 1 << PageBits;
    private const int SmallestBits = 4;
    private const int LargestBits = 12;

    private byte[][] _pages = [];
    private int _pageCount;
    private int _openPage;
    private int _openEnd = PageBytes;                                           // the end of the used part of the open page
    // block + 1, or 0 if there is none; free blocks are linked through their content
    private readonly long[] _free = new long[LargestBits - SmallestBits + 1];
    private readonly List<int> _freePages = [];

    /// <summary>Stores a copy and returns its position.</summary>
    public long Store(ReadOnlySpan<byte> bytes)
    {
        var block = Take(bytes.Length);
        bytes.CopyTo(Block(block, bytes.Length));
        return block;
    }

    public ReadOnlySpan<byte> Read(long block, int length) => Block(block, length);

    public void Free(long block, int length)
    {
        var size = Size(length);
        if (size > LargestBits)
        {
            _pages[block >> PageBits] = [];
            _freePages.Add((int)(block >> PageBits));
            return;
        }
        BinaryPrimitives.WriteInt64LittleEndian(Block(block, sizeof(long)), _free[size - SmallestBits]);
        _free[size - SmallestBits] = block + 1;
    }

    private long Take(int length)
    {
        var size = Size(length);
        if (size > LargestBits)
            return (long)TakePage(length) << PageBits;
        ref var free = ref _free[size - SmallestBits];
        if (free != 0)
        {
            var block = free - 1;
            free = BinaryPrimitives.ReadInt64LittleEndian(Block(block, sizeof(long)));
            return block;
        }
        if (_openEnd + (1 << size) > PageBytes)
            (_openPage, _openEnd) = (TakePage(PageBytes), 0);
        _openEnd += 1 << size;
        return ((long)_openPage << PageBits) + _openEnd - (1 << size);
    }

    private Span<byte> Block(long block, int length) => _pages[block >> PageBits].AsSpan((int)(block & (PageBytes - 1)), length);

    private int TakePage(int bytes)
    {
        if (_freePages.Count > 0)
        {
            var free = _freePages[^1];
            _freePages.RemoveAt(_freePages.Count - 1);
            _pages[free] = new byte[bytes];
            return free;
        }
        if (_pageCount == _pages.Length)
            Array.Resize(ref _pages, Math.Max(4, _pages.Length * 2));
        _pages[_pageCount] = new byte[bytes];
        return _pageCount++;
    }

    private static int Size(int length) => Math.Max(SmallestBits, BitOperations.Log2((uint)Math.Max(1, length - 1)) + 1);
}
