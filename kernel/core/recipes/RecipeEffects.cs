namespace Quorate.Kernel.Recipes;

/// <summary>The kinds of effects of a recipe: requests to the service, and reports to the owner.</summary>
internal enum RecipeEffectKind : byte
{
    /// <summary>
    /// Send a request of type <see cref="RecipeEffect.Op"/>, whose body is in <c>Bytes</c>. The driver must report its completion with the
    /// same <see cref="RecipeEffect.Ticket"/>.
    /// </summary>
    Request,
    /// <summary>The lock or leadership is acquired, with the token <see cref="RecipeEffect.Token"/>.</summary>
    Acquired,
    /// <summary>
    /// The lock or leadership has ended, or the attempt to acquire it has failed; <see cref="RecipeEffect.Reason"/> says why. Reported
    /// once.
    /// </summary>
    Ended,
    /// <summary>The recipe has ended. Its znodes are deleted, or will be with the session.</summary>
    Finished,
}

/// <summary>An effect of a recipe. The kind determines which properties are set.</summary>
internal readonly record struct RecipeEffect
{
    public required RecipeEffectKind Kind { get; init; }
    /// <summary>The number that the recipe assigned to the request, to match it with its completion.</summary>
    public ulong Ticket { get; init; }
    public OpCode Op { get; init; }
    /// <summary>Where the serialized request body is stored in the arena of <c>RecipeEffects</c>.</summary>
    public Slice Bytes { get; init; }
    /// <summary>The fencing token: the czxid of the contender's znode. It is higher than that of every earlier owner.</summary>
    public Zxid Token { get; init; }
    public LeaseEndReason Reason { get; init; }
    /// <summary>The error code of the service, if it refused a request.</summary>
    public ErrorCode Error { get; init; }
}

/// <summary>The effects of recipes, in order, and the arena that holds their serialized request bodies.</summary>
internal sealed class RecipeEffects
{
    private readonly Arena _arena = new(1024, 1 << 20);
    private readonly List<RecipeEffect> _effects = [];

    public int Count => _effects.Count;

    public RecipeEffect this[int position] => _effects[position];

    /// <summary>Returns the serialized request body of the given effect. It is valid until the next step.</summary>
    public ReadOnlySpan<byte> Record(in RecipeEffect effect) => _arena[effect.Bytes];

    /// <summary>Removes all effects after they have been performed.</summary>
    public void Clear()
    {
        _effects.Clear();
        _arena.Clear();
    }

    /// <summary>A writer for the record of the next request. Call <see cref="Request"/> afterwards.</summary>
    internal JuteWriter Writer => new(_arena);

    /// <summary>Adds a request whose record was written to the arena from offset <paramref name="start"/>.</summary>
    internal void Request(ulong ticket, OpCode op, int start) =>
        _effects.Add(new() { Kind = RecipeEffectKind.Request, Ticket = ticket, Op = op, Bytes = new(start, _arena.Length - start) });

    internal void Acquire(Zxid token) => _effects.Add(new() { Kind = RecipeEffectKind.Acquired, Token = token });

    internal void End(LeaseEndReason reason, ErrorCode error) =>
        _effects.Add(new() { Kind = RecipeEffectKind.Ended, Reason = reason, Error = error });

    internal void Finish(ErrorCode error) => _effects.Add(new() { Kind = RecipeEffectKind.Finished, Error = error });
}
