using System.Security.Cryptography;
using System.Text;
using Quorate;

namespace Shop;

/// <summary>
/// A worker that ships its share of the partitions. Group membership assigns the partitions, and a lock per partition enforces a single
/// owner.
/// </summary>
public sealed class Shipping(QuorateConnection quorate, Store store, ILogger<Shipping> log) : BackgroundService
{
    public static IReadOnlyList<string> Partitions { get; } = [.. Enumerable.Range(0, 8).Select(number => $"partition-{number}")];

    private readonly string _me = Guid.NewGuid().ToString("N");

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await using var group = await quorate.JoinGroupAsync("/shop/workers", _me, cancellationToken: stoppingToken);
        await Task.WhenAll(Partitions.Select(partition => ServeAsync(partition, group, stoppingToken)));
    }

    // Rendezvous hashing: when a worker comes or goes, only its own partitions move.
    private bool IsMine(string partition, GroupMembership group) => _me == group.Members.Select(member => member.Name)
        .MaxBy(name => BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes($"{name}/{partition}"))));

    private async Task ServeAsync(string partition, GroupMembership group, CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(2));
        while (await timer.WaitForNextTickAsync(stopping))
            try
            {
                if (IsMine(partition, group))
                    await OwnAsync(partition, group, stopping);
            }
            catch (Exception problem) when (!stopping.IsCancellationRequested)
            {
                log.LogWarning("Lost {Partition}: {Reason}", partition, problem.Message);
            }
    }

    private async Task OwnAsync(string partition, GroupMembership group, CancellationToken stopping)
    {
        await using var lease = await quorate.Lock($"/shop/partitions/{partition}").AcquireAsync(cancellationToken: stopping);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping, lease.CancellationToken);
        log.LogInformation("Acquired {Partition}", partition);
        while (lease.MayAct && IsMine(partition, group))
        {
            await store.AddShipmentAsync(partition, lease.FencingToken, ending.Token);
            await Task.Delay(TimeSpan.FromSeconds(5), ending.Token);
        }
    }
}
