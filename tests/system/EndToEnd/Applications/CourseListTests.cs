namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// Checks that the application names in bench/applications/run match the test methods. The script selects tests by name, and would pass
/// silently if a name matched nothing.
/// </summary>
public sealed class CourseListTests
{
    private const string Prefix = "Migration_and_failover_work_with_";

    [Fact]
    public void The_run_script_and_the_guide_list_every_tested_application()
    {
        string[] courses = [.. from method in typeof(ApplicationTests).GetMethods()
                               where method.Name.StartsWith(Prefix, StringComparison.Ordinal)
                               select method.Name[Prefix.Length..]];
        var listed = Read("bench/applications/run").Split("|| names=(")[1].Split(')')[0].Split(' ');
        Assert.Equal(courses.Order(), listed.Order(), StringComparer.OrdinalIgnoreCase);
        Assert.All(courses, static name => Assert.Contains(name, Read("hosts/docs/operating/applications.md"), StringComparison.Ordinal));
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(DotnetCommand.Root, path));
}
