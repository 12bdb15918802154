namespace Cluster.Scenarios.Harness;

/// <summary>The link by which docs/operations/upgrading.md chooses among the unpacked builds.</summary>
internal sealed class ProgramLink
{
    private readonly string _folder;
    private string _target;
    private int _copies;

    /// <param name="folder">For the link and the copies.</param>
    public ProgramLink(string folder, string program)
    {
        _folder = Directory.CreateDirectory(folder).FullName;
        _target = program;
        SwitchTo(program);
    }

    /// <summary>What a command line names.</summary>
    public string Program => Path.Combine(Link, Path.GetFileName(_target));

    /// <summary>The program that the link leads to.</summary>
    public string Target => _target;

    private string Link => Path.Combine(_folder, "current");

    /// <summary>The file that the process runs.</summary>
    public static string? RunBy(NodeProcess process) => new FileInfo($"/proc/{process.Id}/exe").LinkTarget;

    /// <summary>In one step, because other programs may start at any time.</summary>
    public void SwitchTo(string program)
    {
        Directory.CreateSymbolicLink(Link + ".new", Path.GetDirectoryName(program)!);
        Shell.Run("mv", "-T", Link + ".new", Link);
        _target = program;
    }

    /// <summary>Returns the program of the new build. Only that file is a copy, and its libraries are links.</summary>
    public string SwitchToCopy()
    {
        string build = Directory.CreateDirectory(Path.Combine(_folder, $"build-{++_copies}")).FullName;
        string program = Path.Combine(build, Path.GetFileName(_target));
        foreach (string entry in Directory.GetFileSystemEntries(Path.GetDirectoryName(_target)!).Where(entry => entry != _target))
            File.CreateSymbolicLink(Path.Combine(build, Path.GetFileName(entry)), entry);
        File.Copy(_target, program);
        SwitchTo(program);
        return program;
    }

    public void Remove() => File.Delete(Link);
}
