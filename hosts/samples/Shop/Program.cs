// A shop of several processes. The setting Role says what this one does. Nothing here knows of the simulator.
using Shop;

var builder = WebApplication.CreateBuilder(args);
builder.Configuration.AddQuorate("/shop/settings", optional: true);
builder.AddQuorateClient("quorate");
builder.Services.AddSingleton<Store>();

var role = builder.Configuration["Role"];
switch (role)
{
    case "orders":
        builder.Services.AddQuorateServiceInstance("orders").AddSingleton<Orders>();
        break;
    case "checkout":
        builder.Services.AddHostedService<Checkout>();
        builder.Services.AddHttpClient("orders", http => http.BaseAddress = new("http://orders"))
            .AddQuorateServiceDiscovery().AddStandardResilienceHandler();
        break;
    case "worker":
        builder.Services.AddScheduledJob<NightlyBilling>("/shop/billing", builder.Configuration["BillingSchedule"] ?? "0 2 * * *", job =>
        {
            // No bill may be left out.
            job.CatchUpLimit = 100;
            job.FailureBlocksLaterRuns = true;
            job.MaxRetryDelay = TimeSpan.FromSeconds(10);
        });
        builder.Services.AddHostedService<Shipping>();
        break;
    default:
        throw new InvalidOperationException("Set --Role to orders, checkout or worker. The project Shop.Demo starts them all.");
}

var app = builder.Build();
await app.Services.GetRequiredService<Store>().CreateSchemaAsync();
app.MapHealthChecks("/health");
if (role == "orders")
{
    var orders = app.Services.GetRequiredService<Orders>();
    app.MapGet("/orders/{order}/payments", orders.ListAsync);
    app.MapPut("/orders/{order}/payments/{payment}", orders.PayAsync);
}
app.Run();
