using Quorate;

namespace Billing;

public sealed class InvoiceRun(IInvoices invoices, TimeProvider time) : ILeaderService
{
    public async ValueTask LeadAsync(Leadership leadership, CancellationToken cancellationToken)
    {
        var number = await invoices.LastAsync(leadership.FencingToken, cancellationToken);
        while (leadership.MayAct)
        {
            await invoices.AddAsync(++number, leadership.FencingToken, cancellationToken);
            await Task.Delay(TimeSpan.FromSeconds(1), time, cancellationToken);
        }
    }
}

public interface IInvoices
{
    Task<long> LastAsync(long fencingToken, CancellationToken cancellationToken);

    Task AddAsync(long number, long fencingToken, CancellationToken cancellationToken);
}
