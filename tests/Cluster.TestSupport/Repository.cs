namespace Cluster.TestSupport;

/// <summary>The checkout that the tests were built from.</summary>
internal static class Repository
{
    public static string Root { get; } = Find();

    public static string Path(params string[] parts) => System.IO.Path.Combine([Root, .. parts]);

    /// <summary>C# files below a folder, without what the build makes.</summary>
    public static IEnumerable<string> Sources(params string[] folder)
    {
        string path = Path(folder);
        if (!Directory.Exists(path)) return [];
        return Directory.EnumerateFiles(path, "*.cs", SearchOption.AllDirectories)
            .Where(file => !PartsOf(file).Any(part => part is "bin" or "obj"));
    }

    /// <summary>Sources, scripts, settings and documents, without golden files.</summary>
    public static IEnumerable<string> Files()
    {
        string[] folders = [".ci", "bench", "deploy", "docs", "examples", "hocon", "src", "tests"];
        string[] extensions = ["", ".conf", ".cs", ".md", ".props", ".service", ".yaml"];
        return folders.SelectMany(folder => Directory.EnumerateFiles(Path(folder), "*", SearchOption.AllDirectories))
            .Concat(Directory.EnumerateFiles(Root))
            .Where(file => extensions.Contains(System.IO.Path.GetExtension(file)))
            .Where(file => !PartsOf(file).Any(part => part is "bin" or "obj" or "fixtures"));
    }

    public static IEnumerable<string> Documents() => Files().Where(file => file.EndsWith(".md", StringComparison.Ordinal));

    /// <summary>With LF, whatever line ends the checkout has.</summary>
    public static string Text(params string[] parts) => File.ReadAllText(Path(parts)).Replace("\r\n", "\n");

    private static string[] PartsOf(string file) => file[Root.Length..].Split('/', '\\');

    private static string Find()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
            if (File.Exists(System.IO.Path.Combine(folder.FullName, "Cluster.sln"))) return folder.FullName;
        throw new InvalidOperationException($"no Cluster.sln above {AppContext.BaseDirectory}");
    }
}
