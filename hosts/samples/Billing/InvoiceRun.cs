using Quorate;

namespace Billing;

public sealed class InvoiceRun(IInvoices invoices, TimeProvider time) : ILeaderService
{
    public async ValueTask LeadAsync(Leadership leadership)
    {
        var number = await invoices.LastAsync(leadership.FencingToken, leadership.CancellationToken);
        while (leadership.MayAct)
        {
            await invoices.AddAsync(++number, leadership.FencingToken, leadership.CancellationToken);
            await Task.Delay(TimeSpan.FromSeconds(1), time, leadership.CancellationToken);
        }
    }
}

public interface IInvoices
{
    Task<long> LastAsync(long fencingToken, CancellationToken cancellationToken);

    Task AddAsync(long number, long fencingToken, CancellationToken cancellationToken);
}
