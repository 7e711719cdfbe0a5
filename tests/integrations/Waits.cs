namespace Quorate.Tests.Integrations;

/// <summary>Helpers that poll until a condition holds. The timeout is generous, because its only purpose is to fail a hung test.</summary>
internal static class Waits
{
    public static readonly TimeSpan HangTimeout = TimeSpan.FromMinutes(3);

    public static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static Task Until(Func<bool> condition) => Until(() => Task.FromResult(condition()));

    public static async Task Until(Func<Task<bool>> condition)
    {
        for (var begun = Environment.TickCount64; !await condition(); await Task.Delay(20, Cancel))
            Assert.True(Environment.TickCount64 - begun < HangTimeout.TotalMilliseconds, "The expected state was not reached.");
    }
}
