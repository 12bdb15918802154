namespace Cluster.Scenarios.Life.Machines;

/// <summary>What a copy of a data folder has from before a rotation of that kind, and a token of that time.</summary>
/// <param name="Certificate">The node's own.</param>
internal sealed record OldKeys(string Kind, string Secret, string Certificate, string Token)
{
    public static OldKeys Copy(string kind, NodeMachine node, string token) => new(
        kind, File.ReadLines(Path.Combine(node.Data, "start", "secret")).First(), File.ReadAllText(Path.Combine(node.Data, "node.pem")),
        token);
}
