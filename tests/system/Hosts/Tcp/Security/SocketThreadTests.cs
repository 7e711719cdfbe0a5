using System.Collections.Concurrent;
using System.Diagnostics.Tracing;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that blocking work is moved off the socket polling thread. The <c>quorate</c> executable runs socket continuations inline on that
/// thread, so blocking it would stall other connections.
/// </summary>
[Slow]
public sealed class SocketThreadTests
{
    /// <summary>An OCSP response that contains only the status tryLater.</summary>
    private static readonly byte[] TryLater = [0x30, 3, 0x0a, 1, 3];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TLS_handshakes_and_operator_requests_do_not_run_on_the_socket_polling_thread()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "all sockets continue on the thread pool there");
        await OwnProcess.Run(static async () =>
        {
            await ContinueSocketsInline();
            await using var port = new TlsPort();
            var elsewhere = new ConcurrentQueue<string>();
            await port.Start();
            port.Log.Written = line =>
            {
                if (Thread.CurrentThread is { IsThreadPoolThread: false, Name: not "quorate gate" })
                    elsewhere.Enqueue(line);
            };
            using var control = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await control.ConnectAsync(new UnixDomainSocketEndPoint(port.Folder["data/quorate.sock"]), Cancel);

            using var others = new Certificates("CN=others");
            Assert.False(await port.Serves(TlsPort.As(others.Issue("CN=stranger"))));
            var refusal = await port.Log.Has("CN=stranger was not issued by a trusted CA", Cancel);
            // Send the request only now, so that the server's read is already pending and completes on the socket polling thread.
            await control.SendAsync("backup\n"u8.ToArray(), Cancel);
            var backup = await port.Log.Has("Creating a backup at an operator's request", Cancel);

            Assert.Empty(elsewhere.Intersect([refusal, backup]));
        });
    }

    [Fact]
    public async Task A_SASL_token_is_not_evaluated_on_the_thread_that_received_it()
    {
        using var folder = new TempFolder();
        var mailbox = new Mailbox<QueuedInput>(64, 1 << 20);
        var (log, exchange) = (new LogLines(), new ThreadOfExchange());
        var users = new SaslOptions { JaasFile = folder.Write("jaas", "Server { Digest required user_bob=pw; };") };
        var exchanges = new SaslExchanges(users, 1, mailbox, log);
        var services = new ClientServices(mailbox, new(1000, 1000, 1000), 1000, log);
        var client = new ClientSocket(new FakeTransport(), new(IPAddress.Loopback, 1), default, services) { Sasl = exchange };
        var receiver = new Thread(() => exchanges.TryBegin(client, new JuteBytes().Int(1).Int(102).Buffer([]).ToFrame().AsSpan(4)));
        receiver.Start();
        Assert.NotSame(receiver, await exchange.Found.Task.WaitAsync(Cancel));
    }

    /// <summary>
    /// The lookup must not run on the thread pool, because an unresponsive DNS server would block a pool thread for a long time.
    /// </summary>
    [Fact]
    public Task The_DNS_lookup_for_a_client_runs_on_a_dedicated_thread() => OwnProcess.Run(static async () =>
    {
        await using var port = new TlsPort();
        await port.Start("ssl.clientHostnameVerification=true");
        using var lookups = new LookupThreads();
        await port.Serves(TlsPort.As(port.Authority.Issue("CN=client", "elsewhere")));
        Assert.Equal([false], lookups.AreOfPool.Distinct());
    });

    [Fact]
    public async Task A_revocation_list_is_read_on_the_thread_pool()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "all sockets continue on the thread pool there");
        await OwnProcess.Run(static () => AnswersAreReadOnPool(
            static url => CertificateRevocationListBuilder.BuildCrlDistributionPointExtension([url]), [], "it is not a revocation list"));
    }

    [Fact]
    public async Task An_OCSP_response_is_parsed_on_the_thread_pool()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "all sockets continue on the thread pool there");
        await OwnProcess.Run(static () => AnswersAreReadOnPool(
            static url => new X509AuthorityInformationAccessExtension([url], null), TryLater, "it rejected the request"));
    }

    /// <summary>
    /// A status request probes the other members' addresses and then checks the watched files for changes. A probe can complete on the
    /// socket polling thread, so the blocking file reads must switch to another thread.
    /// </summary>
    [Fact]
    public async Task A_status_request_reads_watched_files_on_a_dedicated_thread()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "all sockets continue on the thread pool there");
        await OwnProcess.Run(static async () =>
        {
            await ContinueSocketsInline();
            using var folder = new TempFolder();
            await using var members = new ConfiguredMembers();
            var secret = folder.Write("secret", "the-secret-of-the-members\n");
            foreach (var id in (int[])[1, 2])
                members.Configure(id, members.Line(1), members.Line(2), $"quorate.peerSecretFile={secret}");
            await members.Start(1, 2);
            await members.Serves(members.Clients[1]);
            var areShared = new ConcurrentQueue<bool>();
            members.Log(1).Written = line =>
            {
                if (line.Contains("the files have changed", StringComparison.Ordinal))
                    areShared.Enqueue(Thread.CurrentThread is { IsThreadPoolThread: true } or { Name: ".NET Sockets" });
            };
            for (var i = 0; i < 10; i++)   // Repeat, because the periodic file check may pick up a change before the status request does.
            {
                File.AppendAllText(secret, $"# change {i}\n");
                await members.Server(1).Operators!.Status();
            }
            Assert.Equal([false], areShared.Distinct());
        });
    }

    /// <summary>Serves an unusable CRL or OCSP response, and uses the resulting exception to see which thread parses it.</summary>
    private static async Task AnswersAreReadOnPool(Func<string, X509Extension> pointTo, byte[] answer, string fault)
    {
        await ContinueSocketsInline();
        var areOfPool = new ConcurrentQueue<bool>();
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            if (thrown.Exception is FormatException && thrown.Exception.Message == fault)
                areOfPool.Enqueue(Thread.CurrentThread.IsThreadPoolThread);
        };
        using var web = new TcpListener(IPAddress.Loopback, 0);
        web.Start();
        using var authority = new Certificates();
        authority.Extensions.Add(pointTo($"http://{web.LocalEndpoint}/"));
        X509Certificate2[] chain = [authority.Issue("CN=client"), authority.Authority];
        byte[] reply = [.. Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {answer.Length}\r\n\r\n"), .. answer];
        for (var i = 0; i < 20; i++)   // repeated, because a fast response may be read without involving the socket thread
        {
            var checking = Revocation.FindFault(chain, 1, ageMax: null, queryTimeout: default, isDoubtEnough: true, Cancel);
            using var asker = web.AcceptSocket();
            asker.Receive(new byte[1024]);
            asker.Send(reply);
            await checking;
            await Task.Yield();
        }
        Assert.Equal([true], areOfPool.Distinct());
    }

    /// <summary>
    /// Makes socket continuations run inline on the polling thread, and verifies that they do. This must be called before the process uses
    /// any socket, because .NET reads the environment variable only once.
    /// </summary>
    private static async Task ContinueSocketsInline()
    {
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var accepting = AcceptsOnPool();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Cancel);
        Assert.False(await accepting);
        await Task.Yield();

        async Task<bool> AcceptsOnPool()
        {
            using var accepted = await listener.AcceptSocketAsync(Cancel).ConfigureAwait(false);
            return Thread.CurrentThread.IsThreadPoolThread;
        }
    }

    private sealed class ThreadOfExchange : ISaslExchange
    {
        public TaskCompletionSource<Thread> Found { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public SaslAnswer Evaluate(ReadOnlySpan<byte> token)
        {
            Found.SetResult(Thread.CurrentThread);
            return new([]);
        }
    }

    private sealed class LookupThreads : EventListener
    {
        public ConcurrentQueue<bool> AreOfPool { get; } = new();

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "System.Net.NameResolution")
                EnableEvents(eventSource, EventLevel.Informational);
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            if (eventData.EventName == "ResolutionStart")
                AreOfPool.Enqueue(Thread.CurrentThread.IsThreadPoolThread);
        }
    }
}
