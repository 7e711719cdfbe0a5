using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>
/// A test web service on Kestrel. A POST to <c>/{resource}</c> requires a fencing token, and appends the request body to <c>Entries</c>.
/// </summary>
internal sealed class Receiver : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _arrivals;
    private volatile bool _isPaused;

    private Receiver(Database tokens)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0").ConfigureKestrel(
            static kestrel => kestrel.Limits.MinRequestBodyDataRate = null);
        builder.Services.AddRouting().AddFencing(tokens.Fence, _ => tokens.Connection());
        builder.Services.AddControllers().AddApplicationPart(typeof(TokenController).Assembly);
        _app = builder.Build();
        _app.Use((context, next) =>
        {
            var running = next(context);
            Interlocked.Increment(ref _arrivals);
            return running;
        });
        _app.MapPost("/{resource}", Add).RequireFencingToken(static context => (string?)context.Request.RouteValues["resource"]);
    }

    public HttpClient Http { get; } = new(new FencingTokenHandler { InnerHandler = new SocketsHttpHandler() });

    public ConcurrentQueue<string> Entries { get; } = new();

    /// <summary>The number of requests that have reached the middleware.</summary>
    public int Arrivals => Volatile.Read(ref _arrivals);

    /// <summary>A hook that the endpoint runs before it adds an entry.</summary>
    public Func<string, Task> Work { get; set; } = static _ => Task.CompletedTask;

    public static async Task<Receiver> Start(Database tokens, Action<WebApplication>? map = null)
    {
        var receiver = new Receiver(tokens);
        map?.Invoke(receiver._app);
        await receiver._app.StartAsync(Cancel);
        receiver.Http.BaseAddress = new(receiver._app.Urls.Single());
        return receiver;
    }

    public async Task<string> Post(long token, string entry, string path = "ledger")
    {
        using var scope = FencingScope.Begin("a name that only the sender knows", token);
        using var response = await Http.PostAsync(path, new StringContent(entry), Cancel);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Cancel);
    }

    /// <summary>
    /// Starts a request that passes the fencing check and then blocks until <see cref="Resume"/> is called. Returns the request's task once
    /// it is blocked.
    /// </summary>
    public async Task<Task> PostAndPause(long token)
    {
        var request = Post(token, "paused");
        await Until(() => _isPaused || request.IsCompleted);
        return request;
    }

    public void Resume() => _resumed.TrySetResult();

    public async ValueTask DisposeAsync()
    {
        Resume();
        Http.Dispose();
        await _app.DisposeAsync();
    }

    private async Task Add(HttpContext context)
    {
        using var body = new StreamReader(context.Request.Body);
        var entry = await body.ReadToEndAsync(context.RequestAborted);
        if (entry == "paused")
        {
            _isPaused = true;
            await _resumed.Task;
        }
        await Work(entry);
        Entries.Enqueue(entry);
    }
}
