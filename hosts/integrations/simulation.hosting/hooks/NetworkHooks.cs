namespace Quorate.Simulation.Hooks;

/// <summary>The hooks that connect each <see cref="HttpClient"/> to the simulated network, and reject real network access.</summary>
internal sealed class NetworkHooks : HookGroup
{
    private static readonly PropertyInfo[] HandlerOptions =
        [.. typeof(SocketsHttpHandler).GetProperties().Where(static property => property.CanWrite)];

    public override void Install()
    {
        After(Methods(typeof(SocketsHttpHandler), "get_ConnectCallback"), GetConnectCallback);
        Before(Methods(typeof(SocketsHttpHandler), "SendAsync"), Send);
        Before(Methods(typeof(SocketsHttpHandler), "Dispose"), DisposeSubstitute);
        Before(Methods(typeof(Socket), ".ctor", typeof(AddressFamily), typeof(SocketType), typeof(ProtocolType)), RefuseNetwork);
        Before(Methods(PrivateType("System.Net.NameResolutionPal, System.Net.NameResolution"), "TryGetAddrInfo"), RefuseNetwork);
        Before(Methods(typeof(Dns), "GetHostEntryOrAddressesCoreAsync"), RefuseNetwork);
    }

    public override void Test(SelfTest test)
    {
        const string Refusal = nameof(IProcess.Refuse);
        using var http = new HttpMessageInvoker(new HttpClientHandler());
        using var handler = new SocketsHttpHandler();
        test.Expect(nameof(IProcess.Id), () => _ = handler.ConnectCallback is null ? 0 : IProcess.Current!.Id, "ConnectCallback");
        test.Expect(nameof(IProcess.Substitutes), () => http.SendAsync(new(), new(canceled: true)));
        test.Expect(nameof(IProcess.Substitutes), () => http.Dispose());
        test.Expect(Refusal, () => new Socket(SocketType.Stream, ProtocolType.Tcp).Dispose());
        test.Expect(Refusal, () => Dns.GetHostAddresses("localhost"));
        test.Expect(Refusal, () => Dns.GetHostAddressesAsync("localhost"));
    }

    /// <summary>
    /// Supplies a simulated default ConnectCallback for code that wraps the callback, such as Quorate's service discovery.
    /// </summary>
    private static void GetConnectCallback(ref Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? __result)
    {
        if (IProcess.Current is not null)
            __result ??= static (context, cancellationToken) => IProcess.Current!.ConnectAsync(context.DnsEndPoint, cancellationToken);
    }

    /// <summary>
    /// Sends through a per-process copy of the handler, so that machines share no connections, even with a static HttpClient.
    /// </summary>
    private static bool Send(
        SocketsHttpHandler __instance, HttpRequestMessage __0, CancellationToken __1, ref Task<HttpResponseMessage> __result)
    {
        if (IProcess.Current is not { } process)
            return RunOriginal;
        if (!process.Substitutes.TryGetValue(__instance, out var copy))
        {
            copy = Copy(__instance);
            process.Substitutes[__instance] = process.Substitutes[copy] = copy;
        }
        if (ReferenceEquals(copy, __instance))
            return RunOriginal;
        __result = SendAsync((HttpMessageHandler)copy, __0, __1);
        return SkipOriginal;
    }

    private static SocketsHttpHandler Copy(SocketsHttpHandler handler)
    {
        var copy = new SocketsHttpHandler();
        foreach (var option in HandlerOptions)
            option.SetValue(copy, option.GetValue(handler));
        copy.UseProxy = false;
        return copy;
    }

    private static void RefuseNetwork() =>
        Refuse("uses the real network. Only HTTP and Quorate are simulated, so replace this service with a fake");

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern Task<HttpResponseMessage> SendAsync(
        HttpMessageHandler handler, HttpRequestMessage request, CancellationToken cancellationToken);
}
