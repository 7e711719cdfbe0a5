using CsCheck;

namespace Quorate.Tests.Repository.Layout;

/// <summary>Checks that property-based tests are deterministic: they generate the same cases in every run.</summary>
public sealed class SeedTests
{
    [Fact]
    public async Task Generated_property_test_cases_depend_only_on_the_seed_and_the_test_name()
    {
        var generator = SeededPropertiesAttribute.GeneratorFor(TestContext.Current.Test!.TestDisplayName);
        List<long> expected = [.. Enumerable.Range(0, 200).Select(i => Gen.Long.Generate(generator, null, out _))];

        List<long> drawn = [];
        Gen.Long.Sample(drawn.Add, iter: 100);
        await Task.Factory.StartNew(
            () => Gen.Long.Sample(drawn.Add, iter: 100), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        Assert.Equal(expected, drawn);
    }
}
