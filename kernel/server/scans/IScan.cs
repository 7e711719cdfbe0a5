using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Scans;

/// <summary>An operator's scan of all znodes or sessions. It runs in portions, so that clients are served in between.</summary>
/// <remarks>A scan changes nothing, and keeps no reference to the state between two portions (docs/design/tree.md#scans).</remarks>
internal interface IScan
{
    /// <summary>
    /// The work budget for one call of <c>Advance</c>, in bytes touched. The last znode or session visited may overshoot it.
    /// </summary>
    const int PortionBytes = 4096 * WorkMeter.ItemBytes;

    /// <summary>Reads the next portion, and returns whether the scan is complete.</summary>
    bool Advance(Machine machine, Front front);
}
