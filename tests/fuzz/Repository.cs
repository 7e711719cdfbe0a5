namespace Quorate.Fuzz;

/// <summary>The repository in which this program was built.</summary>
internal static class Repository
{
    /// <summary>The folder of Kernel.sln.</summary>
    public static string Root
    {
        get
        {
            var root = new DirectoryInfo(AppContext.BaseDirectory);
            while (!File.Exists(Path.Combine(root.FullName, "Kernel.sln")))
                root = root.Parent ?? throw new InvalidOperationException($"{AppContext.BaseDirectory} is not below a Kernel.sln");
            return root.FullName;
        }
    }
}
