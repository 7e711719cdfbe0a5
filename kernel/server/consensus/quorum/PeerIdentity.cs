using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The sender's identity in the header of every frame between members.</summary>
/// <param name="Ensemble">The ensemble id, computed at bootstrap; 0 before that.</param>
/// <param name="DiskId">The disk id of the member (docs/design/membership.md#disk-ids).</param>
/// <param name="Format">The format version of its frames (docs/design/storage.md#format-versions).</param>
internal readonly record struct PeerIdentity(ulong Ensemble, ulong DiskId, uint Format = FormatVersion.First);
