using System.CommandLine;

namespace Cluster.Node.CommandLine;

/// <summary>Options shared by several verbs.</summary>
internal static class SharedOptions
{
    public static Option<string?> Data() => new("--data")
    {
        Description = "Data folder; overrides cluster.data-dir.",
        HelpName = "DIR",
    };

    public static Option<bool> Json() => new("--json") { Description = "Prints JSON." };

    public static Option<string[]> Definitions() => new("-D")
    {
        Description = "Sets one configuration key; may be repeated, overrides the files.",
        HelpName = "key=value",
        DefaultValueFactory = _ => [],
    };
}
