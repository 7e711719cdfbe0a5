using System.Buffers.Binary;
using System.Text;

namespace Quorate.Tests.Support;

/// <summary>Wraps the raw bytes of a reply, including the length prefix, and decodes the fields that tests commonly check.</summary>
internal sealed class RawReply(byte[] frame)
{
    private const int Body = 20;
    private const int StatLength = 68;
    private const int CreatedInStat = 16;
    private const int VersionInStat = 32;
    private const int OwnerInStat = 44;

    public byte[] Frame => frame;

    public long Zxid => BinaryPrimitives.ReadInt64BigEndian(frame.AsSpan(8));

    public int Error => BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(16));

    /// <summary>The buffer or path at the beginning of the body.</summary>
    public byte[] Data => frame[(Body + 4)..(Body + 4 + Math.Max(0, BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(Body))))];

    /// <summary>The version in the Stat at the end of the body.</summary>
    public int Version => BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(frame.Length - StatLength + VersionInStat));

    /// <summary>The ephemeralOwner field of the Stat at the end of the reply.</summary>
    public long EphemeralOwner => BinaryPrimitives.ReadInt64BigEndian(frame.AsSpan(frame.Length - StatLength + OwnerInStat));

    /// <summary>The creation time in the Stat at the end of the body, in milliseconds since 1970.</summary>
    public long CreatedAt => BinaryPrimitives.ReadInt64BigEndian(frame.AsSpan(frame.Length - StatLength + CreatedInStat));

    /// <summary>The sorted names in a reply to getChildren.</summary>
    public IReadOnlyList<string> Names
    {
        get
        {
            var names = new List<string>();
            var at = Body + 4;
            for (var left = BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(Body)); left > 0; left--)
            {
                var length = BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(at));
                names.Add(Encoding.UTF8.GetString(frame, at + 4, length));
                at += 4 + length;
            }
            names.Sort(StringComparer.Ordinal);
            return names;
        }
    }
}
