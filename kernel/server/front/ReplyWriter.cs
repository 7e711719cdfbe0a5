using Quorate.Kernel.Machines;
using Quorate.Kernel.Wire;

namespace Quorate.Kernel;

/// <summary>The buffer for the answers to reads. Clear it when the answers are in the output.</summary>
internal sealed class ReplyWriter
{
    /// <summary>The memory of the answers.</summary>
    public Arena Arena { get; } = new(initial: 1024, kept: 4 << 20);

    /// <summary>A writer at the arena's end.</summary>
    public JuteWriter Writer => new(Arena);

    /// <summary>The access decisions for reads.</summary>
    public Access Access { get; } = new();

    /// <summary>The work of all answers so far, in bytes touched.</summary>
    public long Work => Access.Work.Bytes;

    /// <summary>The size of the answers, in bytes.</summary>
    public int Length => Arena.Length + CachedBytes;

    /// <summary>The bytes of the answers that are in the cache, and not in the arena.</summary>
    public int CachedBytes { get; set; }

    /// <summary>Removes the answers, which are in the output now.</summary>
    public void Clear()
    {
        Arena.Clear();
        CachedBytes = 0;
    }
}
