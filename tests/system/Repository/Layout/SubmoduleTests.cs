namespace Quorate.Tests.Repository.Layout;

/// <summary>Tests that the repository can be a git submodule of one that has its own build settings.</summary>
public sealed class SubmoduleTests
{
    [Theory]
    [InlineData("Directory.Build.props"), InlineData("Directory.Build.targets"), InlineData("Directory.Packages.props")]
    public void MSBuild_finds_each_shared_file_before_it_searches_outside_the_repository(string name) =>
        Assert.True(File.Exists(Path.Combine(DotnetCommand.Root, name)));
}
