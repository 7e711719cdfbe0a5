using Microsoft.Extensions.Hosting;

namespace Quorate.Simulation.Hooks;

/// <summary>
/// The hooks that detect the creation of a generic host builder. The host's diagnostic events come later, when it is built.
/// </summary>
internal sealed class HostHooks : HookGroup
{
    public override void Install()
    {
        Before(Methods(typeof(HostApplicationBuilder), ".ctor"), BuildsHost);
        Before(Methods(typeof(HostBuilder), ".ctor"), BuildsHost);
    }

    public override void Test(SelfTest test)
    {
        test.Expect(nameof(IProcess.BuildsHost), () => Host.CreateEmptyApplicationBuilder(settings: null));
        test.Expect(nameof(IProcess.BuildsHost), () => Host.CreateDefaultBuilder());
    }

    private static void BuildsHost() => IProcess.Current?.BuildsHost();
}
