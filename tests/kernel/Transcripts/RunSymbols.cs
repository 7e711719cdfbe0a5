using System.Buffers.Binary;
using System.Globalization;

namespace Quorate.Tests.Transcripts;

/// <summary>
/// Maps a transcript's placeholders to their actual values in one replay. Zxids (Z+n) are relative to <see cref="Base"/>, sessions (Sn) and
/// passwords (Pn) are numbered in order of creation, and timestamps (T) are identified by the zxid of their transaction.
/// </summary>
internal sealed class RunSymbols(long baseZxid)
{
    private readonly List<long> _sessions = [];
    private readonly List<byte[]?> _passwords = [];
    private readonly Dictionary<string, long> _times = [];

    /// <summary>The zxid to which all zxids in a transcript are relative: that of the closeSession request that ends the setup.</summary>
    public long Base { get; } = baseZxid;

    /// <summary>The sessions that the server has created during this replay, with their passwords.</summary>
    public IEnumerable<(long Session, byte[] Password)> Granted =>
        _sessions.Zip(_passwords).Where(pair => pair.Second is not null).Select(pair => (pair.First, pair.Second!));

    /// <summary>Returns the actual bytes to substitute for the given placeholder in a request.</summary>
    public byte[] Value(string symbol) => symbol[0] switch
    {
        'S' => Big(_sessions[Index(symbol)]),
        'P' => _passwords[Index(symbol)] ?? throw new InvalidDataException($"{symbol} has not been issued"),
        'Z' => Big(Base + Index(symbol)),
        _ => throw new InvalidDataException($"unknown symbol {symbol}"),
    };

    public string Zxid(long value) => string.Create(CultureInfo.InvariantCulture, $"Z{value - Base:+0;-0;+0}");

    /// <summary>
    /// Returns the placeholder (S0, S1, ...) for a session id from a ConnectResponse, assigning the next one if the id is new.
    /// </summary>
    public string Issued(long session)
    {
        if (!_sessions.Contains(session))
        {
            _sessions.Add(session);
            _passwords.Add(null);
        }
        return Session(session);
    }

    public string Session(long session) => _sessions.IndexOf(session) is var at and >= 0 ? $"S{at}" : "S?";

    /// <summary>
    /// Returns the placeholder for a session's password, or "P?" if the password differs from the first one that the server sent for that
    /// session.
    /// </summary>
    public string Password(long session, byte[] password)
    {
        var at = _sessions.IndexOf(session);
        _passwords[at] ??= password;
        return password.AsSpan().SequenceEqual(_passwords[at]) ? $"P{at}" : "P?";
    }

    /// <summary>
    /// Returns the placeholder for a znode timestamp. Returns an error marker instead if the timestamp is more than a day from the server's
    /// clock, or differs from an earlier timestamp with the same zxid.
    /// </summary>
    public string Time(string zxid, long milliseconds, DateTimeOffset clock)
    {
        if (Math.Abs(milliseconds - clock.ToUnixTimeMilliseconds()) > TimeSpan.FromDays(1).TotalMilliseconds)
            return "T?implausible";
        _times.TryAdd(zxid, milliseconds);
        return _times[zxid] == milliseconds ? $"T({zxid})" : $"T?differs-within-{zxid}";
    }

    private static int Index(string symbol) => int.Parse(symbol.AsSpan(1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    private static byte[] Big(long value)
    {
        var bytes = new byte[8];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        return bytes;
    }
}
