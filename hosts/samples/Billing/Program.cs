using Billing;
using OpenTelemetry;
using Quorate;

var builder = WebApplication.CreateBuilder(args);
builder.Configuration.AddQuorate("/billing/settings", optional: true);
builder.AddQuorateClient("quorate");
builder.Services.AddLeaderService<InvoiceRun>("/billing/invoice-run");

var invoices = new SqliteInvoices(builder.Configuration);
builder.Services.AddSingleton<IInvoices>(invoices).AddSingleton(TimeProvider.System);

if (builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"] is not null)
    builder.Services.AddOpenTelemetry().UseOtlpExporter().WithTracing(tracing => tracing.AddSource("Microsoft.AspNetCore"));

builder.Services.AddQuorateServiceInstance("billing");
builder.Services.AddHttpClient("orders", http => http.BaseAddress = new("http://orderService")).AddQuorateServiceDiscovery();

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/invoices/count", invoices.CountAsync);
app.MapPost("/export", async (QuorateConnection quorate, CancellationToken aborted) =>
{
    await using var lease = await quorate.Lock("/billing/export").TryAcquireAsync(cancellationToken: aborted);
    if (lease is null)
        return Results.Conflict("Another export is running.");
    var report = $"{await invoices.CountAsync(lease.CancellationToken)} invoices";
    await File.WriteAllTextAsync(app.Configuration["ExportFile"] ?? "export.txt", report, lease.CancellationToken);
    return Results.Text(report);
});
app.MapGet("/orders", (IHttpClientFactory clients) => clients.CreateClient("orders").GetStringAsync("/"));

await invoices.CreateTablesAsync();
app.Run();
