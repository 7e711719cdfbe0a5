using System.Numerics;

namespace Quorate.Kernel.Trees;

/// <summary>
/// A handle to bytes stored in <c>Blobs</c>: their address and length. The default value is an empty byte string, which differs from
/// <see cref="Null"/>.
/// </summary>
internal readonly record struct Blob(uint Place, int Length)
{
    /// <summary>A null value, which ZooKeeper distinguishes from empty data.</summary>
    public static readonly Blob Null = new(0, -1);

    public bool IsNull => Length < 0;

    /// <summary>The number of bytes; 0 for null.</summary>
    public int Size => Math.Max(Length, 0);
}

/// <summary>Lets <see cref="Blobs.Compact"/> find and update a blob's handle when it moves the blob.</summary>
internal interface IBlobOwners
{
    /// <summary>
    /// Returns a reference to the field in which <paramref name="owner"/> keeps its handle to the blob at <paramref name="place"/>. No
    /// other copy of the handle is updated.
    /// </summary>
    ref Blob ReferenceTo(uint place, int owner);
}

/// <summary>
/// A compacting slab allocator with size classes, which stores znode paths, data and ACLs (docs/design/limits.md#memory).
/// </summary>
/// <remarks>
/// A chunk is divided into blocks of one size. Sizes are multiples of 8 bytes up to 256, then eight steps per doubling, so rounding wastes
/// at most an eighth. Chunks grow with their size class to about 128 KiB, so that a small tree takes little memory. A larger block is a
/// chunk of its own. A place has 32 bits and counts units of 8 bytes, which reaches 32 GiB. Spans are valid until their blob is freed, or
/// until <see cref="Compact"/>.
/// <para>
/// Large values use blocks too. With an array for each value, every write would leave garbage among long-lived arrays, and the garbage
/// collector would pause the server to move all of them. Freed blocks are reused instead, and full-size chunks are on the large object
/// heap, which the collector compacts only when memory runs short.
/// </para>
/// </remarks>
internal sealed class Blobs
{
    /// <summary>
    /// <see cref="Compact"/> does nothing until the free space exceeds this many bytes plus a sixteenth of the used space.
    /// </summary>
    public const int SpareBytes = 2 << 20;

    private const int UnitShift = 3, ChunkShift = 14, ChunkUnits = 1 << ChunkShift, UnitMask = ChunkUnits - 1;
    private const int FineUnits = 32, SmallestUnits = 256, LargeBlockUnits = ChunkUnits / 8;
    private const int LargeObjectUnits = 85_000 >> UnitShift;   // .NET puts arrays of at least this size on the large object heap
    private const int Classes = FineUnits + 22 * 8;   // 8 size classes for each of the 22 doublings from 256 bytes to 1 GiB
    private const int ChunksMax = 1 << (32 - ChunkShift);

    /// <summary>
    /// An array of equally sized blocks. <c>Previous</c> and <c>Next</c> link it into its size class's list of chunks with free blocks or,
    /// once its arrays are released, into the list of unused chunks.
    /// </summary>
    private struct Chunk
    {
        public byte[]? Bytes;
        // The owner of each block. Free blocks form a linked list instead: each stores ~(next free block + 1), which is always negative.
        public int[]? Owners;
        public int Class;
        public int Live;
        public int HighWater;      // the number of blocks that have ever been used
        public int FirstFree;      // index of the first free block plus 1; 0 if the free list is empty
        public int Previous, Next;
    }

    private struct SizeClass
    {
        public int Open;           // index plus 1 of the first chunk with a free block; 0 if none
        public int Live, Free;     // the number of used and free blocks in this size class
    }

    private readonly SizeClass[] _classes = new SizeClass[Classes];
    private Chunk[] _chunks = new Chunk[8];
    private int _chunkCount;
    private int _firstEmptyChunk;                      // index plus 1 of the first unused entry in _chunks; 0 if none
    private long _usedBytes, _freeBytes;               // both include the 4 bytes per block in Chunk.Owners

    /// <summary>The total length of all stored blobs, before rounding up to block sizes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of stored blobs that are not empty.</summary>
    public int Count { get; private set; }

    /// <summary>The allocated memory in bytes, free blocks included.</summary>
    public long RetainedBytes { get; private set; }

    /// <summary>The stored bytes; empty for null.</summary>
    public ReadOnlySpan<byte> this[Blob blob] => blob.Length <= 0 ? default : BlockOf(blob);

    /// <summary>
    /// Stores a copy of <paramref name="bytes"/>, or returns the null blob if <paramref name="isNull"/> is set. <paramref name="owner"/> is
    /// a non-negative number by which compaction finds the handle.
    /// </summary>
    public Blob Store(int owner, ReadOnlySpan<byte> bytes, bool isNull = false)
    {
        if (isNull)
            return Blob.Null;
        if (bytes.IsEmpty)
            return default;
        Bytes += bytes.Length;
        Count++;
        var blob = new Blob(TakeBlock(ClassOf(bytes.Length), owner), bytes.Length);
        bytes.CopyTo(BlockOf(blob));
        return blob;
    }

    /// <summary>Frees a blob that <see cref="Store"/> returned.</summary>
    public void Free(Blob blob)
    {
        if (blob.Length <= 0)
            return;
        Bytes -= blob.Length;
        Count--;
        FreeBlock((int)(blob.Place >> ChunkShift), (int)(blob.Place & UnitMask));
    }

    /// <summary>
    /// Empties partly used chunks by moving their blobs to other chunks, and releases them, until little free space remains.
    /// </summary>
    /// <remarks>
    /// Without compaction, a single surviving blob would keep its whole chunk from being reused for other size classes. The number of bytes
    /// copied is proportional to the number of bytes freed.
    /// </remarks>
    public void Compact(IBlobOwners owners)
    {
        while (_freeBytes > SpareBytes + _usedBytes / 16)
            Evacuate(_classes[MostWastefulClass()].Open - 1, owners);
    }

    private Span<byte> BlockOf(Blob blob) =>
        _chunks[blob.Place >> ChunkShift].Bytes.AsSpan((int)(blob.Place & UnitMask) << UnitShift, blob.Length);

    private static int ClassOf(int length)
    {
        var last = (length - 1) >> UnitShift;   // the length in 8-byte units, rounded up, minus 1
        if (last < FineUnits)
            return last;
        var top = BitOperations.Log2((uint)last);
        return FineUnits + (top - 5) * 8 + (last >> (top - 3)) - 8;
    }

    private static int UnitsOf(int sizeClass)
    {
        if (sizeClass < FineUnits)
            return sizeClass + 1;
        var (doubling, step) = Math.DivRem(sizeClass - FineUnits, 8);
        return (step + 9) << (doubling + 2);
    }

    private static int BlockBytes(int sizeClass) => (UnitsOf(sizeClass) << UnitShift) + sizeof(int);

    private static bool IsFull(in Chunk chunk) => chunk.Live == chunk.Owners!.Length;

    private uint TakeBlock(int sizeClass, int owner)
    {
        ref var open = ref _classes[sizeClass].Open;
        var number = open == 0 ? OpenChunk(sizeClass) : open - 1;
        ref var chunk = ref _chunks[number];
        var block = chunk.FirstFree - 1;
        if (block < 0)
            block = chunk.HighWater++;
        else
            chunk.FirstFree = ~chunk.Owners![block];
        chunk.Owners![block] = owner;
        chunk.Live++;
        CountBlocks(sizeClass, live: 1, free: -1);
        if (IsFull(chunk))
            Unlink(number, ref open);
        return (uint)number << ChunkShift | (uint)(block * UnitsOf(sizeClass));
    }

    private void FreeBlock(int number, int unit)
    {
        ref var chunk = ref _chunks[number];
        if (IsFull(chunk))
            Link(number, ref _classes[chunk.Class].Open);
        var block = unit / UnitsOf(chunk.Class);
        chunk.Owners![block] = ~chunk.FirstFree;
        chunk.FirstFree = block + 1;
        chunk.Live--;
        CountBlocks(chunk.Class, live: -1, free: 1);
    }

    private void CountBlocks(int sizeClass, int live, int free)
    {
        long bytes = BlockBytes(sizeClass);
        _classes[sizeClass].Live += live;
        _classes[sizeClass].Free += free;
        _usedBytes += live * bytes;
        _freeBytes += free * bytes;
        RetainedBytes += (live + free) * bytes;
    }

    /// <summary>
    /// Returns the number of blocks for a new chunk of the given size class. Chunks are small enough that even an almost empty one in every
    /// class stays below the free space threshold of <see cref="Compact"/>. Otherwise compaction could be unable to reach that threshold.
    /// </summary>
    private int NewChunkBlocks(int sizeClass)
    {
        var units = UnitsOf(sizeClass);
        // The most blocks that Blob.Place can address within one chunk. Only the start of the last block has to be addressable.
        var addressable = UnitMask / units + 1;
        var live = _classes[sizeClass].Live;

        // For large blocks, quickly grow chunks big enough for the large object heap, where the garbage collector normally does not move
        // them. Otherwise it would have to move up to 50 MB of smaller chunks across all size classes.
        var fewest = units > LargeBlockUnits ? Math.Min(live, LargeObjectUnits / units + 1) : SmallestUnits / units;
        return Math.Clamp(live / 32, Math.Max(fewest, 1), addressable);
    }

    private int MostWastefulClass()
    {
        var found = -1;
        var most = 0L;
        for (var sizeClass = 0; sizeClass < Classes; sizeClass++)
        {
            if (_classes[sizeClass].Free == 0)
                continue;
            // Compaction may allocate a new chunk for just one moved blob, so the rest of such a chunk does not count as waste.
            var unavoidable = NewChunkBlocks(sizeClass) - 1;
            var waste = (long)(_classes[sizeClass].Free - unavoidable) * BlockBytes(sizeClass);
            if (waste > most)
            {
                found = sizeClass;
                most = waste;
            }
        }
        return found;
    }

    private void Evacuate(int number, IBlobOwners owners)
    {
        var chunk = _chunks[number];   // copied, not a ref, because allocating a chunk below may resize _chunks
        var units = UnitsOf(chunk.Class);
        Unlink(number, ref _classes[chunk.Class].Open);
        for (var block = 0; block < chunk.HighWater; block++)
        {
            var owner = chunk.Owners![block];
            if (owner < 0)
                continue;
            var place = (uint)number << ChunkShift | (uint)(block * units);
            ref var blob = ref owners.ReferenceTo(place, owner);
            Invariant.Holds(blob.Place == place && blob.Length > 0);
            var moved = blob with { Place = TakeBlock(chunk.Class, owner) };
            BlockOf(blob).CopyTo(BlockOf(moved));
            blob = moved;
        }
        CountBlocks(chunk.Class, live: -chunk.Live, free: chunk.Live - chunk.Owners!.Length);
        _chunks[number] = default;
        Link(number, ref _firstEmptyChunk);
    }

    private int OpenChunk(int sizeClass)
    {
        var number = TakeEmptyChunk();
        var blocks = NewChunkBlocks(sizeClass);
        _chunks[number] = new() { Bytes = new byte[blocks * UnitsOf(sizeClass) << UnitShift], Owners = new int[blocks], Class = sizeClass };
        CountBlocks(sizeClass, live: 0, free: blocks);
        Link(number, ref _classes[sizeClass].Open);
        return number;
    }

    private int TakeEmptyChunk()
    {
        var number = _firstEmptyChunk - 1;
        if (number >= 0)
        {
            Unlink(number, ref _firstEmptyChunk);
            return number;
        }
        Invariant.Holds(_chunkCount < ChunksMax);
        if (_chunkCount == _chunks.Length)
            Array.Resize(ref _chunks, _chunkCount * 2);
        return _chunkCount++;
    }

    private void Link(int number, ref int first)
    {
        ref var chunk = ref _chunks[number];
        chunk.Previous = 0;
        chunk.Next = first;
        if (first != 0)
            _chunks[first - 1].Previous = number + 1;
        first = number + 1;
    }

    private void Unlink(int number, ref int first)
    {
        ref var chunk = ref _chunks[number];
        if (chunk.Previous != 0)
            _chunks[chunk.Previous - 1].Next = chunk.Next;
        else
            first = chunk.Next;
        if (chunk.Next != 0)
            _chunks[chunk.Next - 1].Previous = chunk.Previous;
    }

    /// <summary>
    /// Checks that every block is accounted for as used, free or never used, and that the free lists and byte totals agree with the chunks.
    /// </summary>
    public void CheckInvariants()
    {
        var live = 0;
        var retained = 0L;
        var freeBytes = 0L;
        for (var number = 0; number < _chunkCount; number++)
        {
            ref readonly var chunk = ref _chunks[number];
            if (chunk.Owners is null)
                continue;
            var free = 0;
            for (var at = chunk.FirstFree; at != 0; at = ~chunk.Owners[at - 1])
                free++;
            Invariant.Holds(chunk.Live + free == chunk.HighWater);
            live += chunk.Live;
            retained += chunk.Bytes!.Length + chunk.Owners.Length * sizeof(int);
        }
        for (var sizeClass = 0; sizeClass < Classes; sizeClass++)
        {
            var free = 0;
            for (var at = _classes[sizeClass].Open; at != 0; at = _chunks[at - 1].Next)
            {
                Invariant.Holds(_chunks[at - 1].Class == sizeClass && !IsFull(_chunks[at - 1]));
                free += _chunks[at - 1].Owners!.Length - _chunks[at - 1].Live;
            }
            Invariant.Holds(free == _classes[sizeClass].Free);
            freeBytes += (long)free * BlockBytes(sizeClass);
        }
        Invariant.Holds(live == Count && retained == RetainedBytes && freeBytes == _freeBytes);
    }
}
