using System.Diagnostics.CodeAnalysis;

namespace Quorate.Kernel.Storage;

/// <summary>Content whose checksums match, but which only a faulty writer or a forger produces.</summary>
/// <remarks>
/// It aborts loading, and the partial state is discarded. Each format's reader catches it and rejects the input
/// (docs/design/storage.md#invalid-content).
/// </remarks>
/// <param name="flaw">What is wrong, as a clause without a full stop.</param>
internal sealed class InvalidContentException(string flaw) : Exception(flaw)
{
    public static void ThrowUnless([DoesNotReturnIf(false)] bool isValid, string flaw)
    {
        if (!isValid)
            throw new InvalidContentException(flaw);
    }
}
