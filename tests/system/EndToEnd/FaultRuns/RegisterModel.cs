using Quorate.Simulation.Checking;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>The sequential specification of a register.</summary>
/// <param name="IsExcerpt">
/// Whether the history is only a subset of the recorded operations, so that writes may be missing. In this mode the model accepts every
/// subset of a linearizable history, so a rejected subset is proof of a violation on its own.
/// </param>
/// <param name="Version">The version of the znode. In an excerpt, it is the lowest possible version.</param>
/// <param name="Value">The value at that version, or null if it is unknown because its write is not in the excerpt.</param>
internal sealed record RegisterModel(bool IsExcerpt, int Version = Access.Absent, int? Value = 0) : ISequentialModel<RegisterModel, Access>
{
    public ulong Fingerprint => (ulong)(uint)Version << 32 | (uint)(Value ?? -1);

    public bool TryStep(Access operation, out RegisterModel next)
    {
        switch (operation.Kind)
        {
            case AccessKind.Unknown:
                next = Applies(operation, Version) ? new(IsExcerpt, Version + 1, operation.Value) : this;
                return true;
            case AccessKind.Refused:
                next = Applies(operation, Version) ? new(IsExcerpt, Version + 1, null) : this;
                return CanBeAt(next.Version);
            case AccessKind.Written:
                next = new(IsExcerpt, operation.Version, operation.Value);
                return CanBeAt(operation.Version - 1) && Applies(operation, operation.Version - 1);
            default:
                next = new(IsExcerpt, operation.Version, operation.Value);
                return CanBeAt(operation.Version) && (operation.Version > Version || Value is null || Value == operation.Value);
        }
    }

    private bool CanBeAt(int version) => IsExcerpt ? version >= Version : version == Version;

    private static bool Applies(Access write, int version) =>
        write.Expected is { } expected ? version == expected : version != Access.Absent;
}
