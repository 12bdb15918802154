using Cluster.Server.Control.Health;

namespace Cluster.Node.Launching;

/// <summary>
/// The file from which systemd has taken this process's variables and arguments. A restart in the same process keeps the old ones. It is
/// refused once the file has changed, so each later program in this process begins with the file that the first one had.
/// </summary>
internal sealed class EnvironmentFile
{
    /// <summary>Names another file than that of deploy/cluster.service.</summary>
    public const string Variable = "CLUSTER_ENVIRONMENT_FILE";

    private const string Remedy = "Run `systemctl restart cluster` on that machine.";

    private readonly string _path =
        Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } named ? named : "/etc/cluster/environment";
    private readonly DateTime _writtenAt;

    public EnvironmentFile() => _writtenAt = WrittenAt();

    /// <summary>Null unless the file has changed.</summary>
    public string? ProblemOfRestart => WrittenAt() == _writtenAt
        ? null
        : $"{_path} has changed since its start, and `cluster restart` would keep the old arguments and variables. {Remedy}";

    public Advice[] AdviceFor(string node) => WrittenAt() == _writtenAt
        ? []
        : [new($"the environment file of {node} has changed", "it still runs with the old arguments and variables", Remedy)];

    /// <summary>The node may lack the right to read the file. One that is missing, or in a folder closed to it, has a fixed time.</summary>
    private DateTime WrittenAt() => File.Exists(_path) ? File.GetLastWriteTimeUtc(_path) : default;
}
