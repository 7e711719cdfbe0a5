using CsCheck;
using Quorate.Kernel.Recipes;

namespace Quorate.Tests.Recipes;

/// <summary>Tests the safety and liveness of locks and semaphores when replies and watch events arrive in random order.</summary>
public sealed class ContenderGroupTests
{
    private const int Seeds = 300;
    private const int StepsMax = 20_000;

    [Fact]
    public void A_lock_has_one_holder_at_a_time_and_every_client_gets_it() =>
        Run(() => [.. Enumerable.Repeat(LockMode.Lock(), 4)], static acting => acting.Count(static acts => acts) <= 1);

    [Fact]
    public void A_semaphore_never_has_more_holders_than_permits() =>
        Run(() => [.. Enumerable.Repeat(LockMode.Semaphore(2), 5)], static acting => acting.Count(static acts => acts) <= 2);

    [Fact]
    public void A_write_lock_is_never_held_together_with_another_read_or_write_lock() => Run(
        () => [LockMode.Read(), LockMode.Write(), LockMode.Read(), LockMode.Write(), LockMode.Read()],
        static acting => !(acting[1] && acting[3]) && !((acting[1] || acting[3]) && (acting[0] || acting[2] || acting[4])));

    [Fact]
    public void Every_contender_eventually_gets_the_lock_even_if_lock_znodes_are_deleted_externally()
    {
        for (var seed = 1ul; seed <= Seeds; seed++)
        {
            var group = new ContenderGroup([.. Enumerable.Repeat(LockMode.Lock(), 4)], seed);
            for (var steps = 0; steps < 300 && group.Step(withBreaks: true); steps++)
                if (steps % 30 == 29)
                    group.DeleteAny();
            Finish(group, static _ => true, seed);
        }
    }

    /// <summary>
    /// Contenders in one session share a <c>LocalQueue</c>, which can spare them from listing the lock's children. Here most contenders
    /// share one, some give up waiting, and some have their znodes deleted.
    /// </summary>
    [Fact]
    public void Contenders_that_skip_getChildren_still_get_the_lock_in_order_and_never_starve()
    {
        LockMode[] kinds = [LockMode.Lock(), LockMode.Lock(), LockMode.Write(), LockMode.Read(), LockMode.Semaphore(2)];
        var mode = Gen.Int[0, kinds.Length - 1].Select(kind => kinds[kind]);
        Gen.Select(mode.Array[3, 8], Gen.Int, Gen.Bool).Sample(static (modes, seed, counterEnds) =>
        {
            var random = new Random(seed);
            var group = new ContenderGroup(modes, (ulong)seed, counterEnds ? int.MaxValue - 3 : 0);
            var all = group.Participants;
            foreach (var participant in all.Where(_ => random.Next(5) > 0))
                participant.Contender.LocalQueue = all[0].Contender.LocalQueue;
            for (var steps = 0; all.Any(static one => !one.Contender.IsOver); steps++)
            {
                Assert.True(steps < StepsMax);
                if (random.Next(60) == 0)
                    all[random.Next(all.Count)].Leave();
                if (random.Next(200) == 0)
                    group.DeleteAny();
                if (!group.Step(withBreaks: steps < 100))
                    all.FirstOrDefault(static one => one.MayAct)?.Leave();
                foreach (var (holder, own) in all.Zip(modes).Where(static pair => pair.First.MayAct))
                {
                    var ahead = holder.Earlier.Where(name => !own.ReadsWith(name)).ToList();
                    Assert.True(ahead.Count < own.Permits && ahead.TrueForAll(name => own.SharesPermitsWith(name)));
                }
            }
        }, iter: 3000);
    }

    private static void Run(Func<LockMode[]> modes, Func<bool[], bool> isAllowed)
    {
        for (var seed = 1ul; seed <= Seeds; seed++)
        {
            var group = new ContenderGroup(modes(), seed);
            for (var steps = 0; steps < 200 && group.Step(withBreaks: true); steps++)
                Check(group, isAllowed, seed);
            Finish(group, isAllowed, seed);
        }
    }

    /// <summary>Lets each holder release the lock until all contenders have finished.</summary>
    private static void Finish(ContenderGroup group, Func<bool[], bool> isAllowed, ulong seed)
    {
        for (var steps = 0; group.Participants.Any(static participant => !participant.Contender.IsOver); steps++)
        {
            Assert.True(steps < StepsMax, $"Seed {seed}: it goes on for ever.");
            Check(group, isAllowed, seed);
            if (group.Step(withBreaks: false))
                continue;
            var holder = group.Participants.FirstOrDefault(static participant => participant.MayAct);
            Assert.True(holder is not null, $"Seed {seed}: no contender holds the lock, and no event is left.");
            holder.Leave();
        }
        Assert.All(group.Participants, static participant => Assert.Equal(1, participant.Wins));
    }

    private static void Check(ContenderGroup group, Func<bool[], bool> isAllowed, ulong seed) =>
        Assert.True(isAllowed([.. group.Participants.Select(static participant => participant.MayAct)]), $"Seed {seed}: too many at once.");
}
