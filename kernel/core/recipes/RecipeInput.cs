using Quorate.Kernel.Clients;

namespace Quorate.Kernel.Recipes;

/// <summary>The kinds of inputs to a recipe.</summary>
internal enum RecipeInputKind : byte
{
    /// <summary>Time has passed. The first tick starts the recipe.</summary>
    Tick,
    /// <summary>The session's state changed; <see cref="RecipeInput.State"/> is the new state.</summary>
    State,
    /// <summary>
    /// A request of this recipe is complete. <see cref="RecipeInput.Ticket"/>, Outcome and Error describe it; Bytes is the body of the
    /// reply.
    /// </summary>
    Done,
    /// <summary>A watch was triggered by <see cref="RecipeInput.Event"/>; Bytes is the path.</summary>
    Event,
    /// <summary>The application asks the recipe to stop. The recipe releases any lock that it holds and deletes its znodes.</summary>
    Release,
}

/// <summary>An input to a recipe, with the current state of the session. Valid only during the step that receives it.</summary>
internal readonly ref struct RecipeInput
{
    /// <summary>The local instant on the client's clock.</summary>
    public required Instant Now { get; init; }
    /// <summary>The session's fence: the instant from which the session may be over.</summary>
    public required Instant FenceAt { get; init; }
    public required SessionId Session { get; init; }
    public required SessionState State { get; init; }
    public required RecipeInputKind Kind { get; init; }
    /// <summary>For <see cref="RecipeInputKind.Done"/>: the number that the recipe assigned to the completed request.</summary>
    public ulong Ticket { get; init; }
    /// <summary>The outcome of the request, for <see cref="RecipeInputKind.Done"/>.</summary>
    public RequestOutcome Outcome { get; init; }
    /// <summary>The server's error code, or the reason for a missing reply, for <see cref="RecipeInputKind.Done"/>.</summary>
    public ErrorCode Error { get; init; }
    /// <summary>The change at the path, for <see cref="RecipeInputKind.Event"/>.</summary>
    public WatchEvent Event { get; init; }
    /// <summary>The body of the reply, or the path of the event.</summary>
    public ReadOnlySpan<byte> Bytes { get; init; }
}
