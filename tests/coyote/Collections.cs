namespace Quorate.Tests.Coyote;

/// <summary>
/// Keeps the Coyote tests from running in parallel, because the switch that enables a deliberately planted race is global to the process.
/// </summary>
[CollectionDefinition("coyote", DisableParallelization = true)]
public sealed class OneAtATime;
