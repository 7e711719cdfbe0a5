using Quorate.Kernel.Wire;

namespace Quorate.Tests.Support;

/// <summary>Encoders for the request types that only tests need to build from raw bytes.</summary>
internal static class RareRequests
{
    /// <summary>Writes the body of a createTTL request.</summary>
    public static void CreateTtl(
        JuteWriter writer, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, ReadOnlySpan<byte> acl, ZnodeKind kind, long ttlMilliseconds)
    {
        RequestRecord.Create(writer, path, data, acl, kind);
        writer.Long(ttlMilliseconds);
    }

    /// <summary>Writes the body of a setACL request.</summary>
    public static void SetAcl(JuteWriter writer, ReadOnlySpan<byte> path, ReadOnlySpan<byte> acl, int version)
    {
        writer.Buffer(path);
        writer.Raw(acl);
        writer.Int(version);
    }
}
