using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The kind of znode that a create request makes. The opcode determines whether it is a container or TTL znode, and the request's flags
/// whether it is ephemeral or sequential.
/// </summary>
internal readonly record struct CreateMode(bool Ephemeral, bool Sequential, bool Container, bool Ttl)
{
    private const int EphemeralFlag = 1, SequentialFlag = 2, SequentialEphemeralFlag = 3;
    private const int ContainerFlag = 4, TtlFlag = 5, SequentialTtlFlag = 6;
    private const long TtlMax = (1L << 40) - 1;

    /// <summary>Checks that flags and TTL are valid for the operation.</summary>
    public static ErrorCode Validate(OpCode op, int flags, long ttl, bool extendedTypes)
    {
        if (!IsKnown(flags))
            return ErrorCode.BadArguments;
        var ttlMode = flags is TtlFlag or SequentialTtlFlag;
        if (ttlMode && !extendedTypes)
            return ErrorCode.Unimplemented;
        if (ttlMode != (op == OpCode.CreateTtl))
            return ErrorCode.BadArguments;
        return ttlMode && ttl is < 1 or > TtlMax ? ErrorCode.BadArguments : ErrorCode.Ok;
    }

    /// <summary>Whether the given flags are one of ZooKeeper's create modes.</summary>
    public static bool IsKnown(int flags) => flags is >= 0 and <= SequentialTtlFlag;

    /// <summary>Whether the flags are valid for operations other than createTTL.</summary>
    public static bool HasNoTtl(int flags) => flags is >= 0 and <= ContainerFlag;

    /// <summary>
    /// Returns the effective opcode of a create inside a multi, where ZooKeeper lets the create flags override the opcode that was sent.
    /// </summary>
    public static OpCode InMulti(OpCode op, int flags) => flags switch
    {
        ContainerFlag => OpCode.CreateContainer,
        >= 0 and < ContainerFlag when op == OpCode.CreateTtl => OpCode.Create,
        _ => op,
    };

    /// <summary>Returns the mode for an operation and its flags, which must be valid.</summary>
    public static CreateMode Of(OpCode op, int flags)
    {
        var container = op == OpCode.CreateContainer;
        var ttl = op == OpCode.CreateTtl;
        var ephemeral = !container && !ttl && flags is EphemeralFlag or SequentialEphemeralFlag;
        var sequential = flags is SequentialFlag or SequentialEphemeralFlag or SequentialTtlFlag;
        return new(ephemeral, sequential, container, ttl);
    }

    /// <summary>Returns the value of the znode's ephemeralOwner.</summary>
    public long Owner(SessionId session, long ttl) =>
        Container ? EphemeralType.Container
        : Ttl ? EphemeralType.Ttl(ttl)
        : Ephemeral ? session.Value
        : 0;
}
