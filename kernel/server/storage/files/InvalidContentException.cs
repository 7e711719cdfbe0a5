using System.Diagnostics.CodeAnalysis;

namespace Quorate.Kernel.Storage;

/// <summary>
/// Thrown when a file's checksums match but its content is invalid, which means that it was written by buggy software or was forged.
/// </summary>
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
