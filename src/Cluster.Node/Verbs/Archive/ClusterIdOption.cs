using System.CommandLine;
using System.CommandLine.Parsing;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`--cluster ID`, which names one of the clusters in a store.</summary>
internal sealed class ClusterIdOption : Option<Guid?>
{
    public ClusterIdOption()
        : base("--cluster")
    {
        HelpName = "ID";
        CustomParser = Parse;
    }

    private static Guid? Parse(ArgumentResult result)
    {
        string typed = result.Tokens[0].Value;
        if (Guid.TryParse(typed, out var id)) return id;
        result.AddError($"--cluster: expected a whole cluster id, as `cluster archive list` shows it, got '{typed}'.");
        return null;
    }
}
