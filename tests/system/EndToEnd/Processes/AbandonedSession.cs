using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// A session whose client disconnected without closing it. After each server restart, the session and its ephemeral znode must survive for
/// a full session timeout, and must then be removed.
/// </summary>
internal sealed class AbandonedSession
{
    private static readonly TimeSpan ExpiryTimeout = TimeSpan.FromSeconds(90);
    private readonly string _path;
    private readonly long _session;
    private readonly byte[] _password;
    private readonly TimeSpan _timeout;
    private bool _isDue;

    private AbandonedSession(string path, RawClient client)
    {
        (_path, _session, _password) = (path, client.Session, client.Password);
        _timeout = TimeSpan.FromMilliseconds(client.Timeout);
    }

    public static async Task<AbandonedSession> Create(int port, string path, int timeout, CancellationToken cancel)
    {
        using var client = await RawClient.Connect(port, timeout, cancel);
        Assert.Equal(0, (await client.Create(path, [], 1, cancel)).Error);
        return new(path, client);
    }

    /// <summary>
    /// Records how long the server has been running. Once that reaches the session timeout, the session is allowed to have expired.
    /// </summary>
    public void RecordUptime(TimeSpan time) => _isDue |= time >= _timeout;

    /// <summary>Asserts that the session and its znode exist if the server has run for less than the session timeout.</summary>
    public async Task VerifyAlive(RawClient observer, Stopwatch up, CancellationToken cancel)
    {
        var node = await observer.Exists(_path, cancel);
        RecordUptime(up.Elapsed);
        Assert.True((node.Error == 0 && node.EphemeralOwner == _session) || _isDue,
            $"{_path} of session {_session:x} is gone {up.Elapsed} after the start, before its timeout of {_timeout}");
    }

    /// <summary>Waits until the session expires and its znode is deleted.</summary>
    public async Task VerifyExpires(int port, RawClient observer, CancellationToken cancel)
    {
        var waited = Stopwatch.StartNew();
        while ((await observer.Exists(_path, cancel)).Error == 0)
        {
            Assert.True(waited.Elapsed < ExpiryTimeout, $"{_path} is still there {waited.Elapsed} after the storm");
            await Task.Delay(50, cancel);
        }
        using var reattached = await RawClient.Connect(port, (int)_timeout.TotalMilliseconds, cancel, _session, _password);
        Assert.Equal(0, reattached.Timeout);
    }
}
