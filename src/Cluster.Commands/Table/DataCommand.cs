using Cluster.Commands.Requests;

namespace Cluster.Commands.Table;

/// <summary>Carries out a command and writes exactly one reply. It checks its arguments and key types before it changes anything.</summary>
internal delegate void DataHandler(ref CommandCall call);

/// <summary>A command that runs on a shard, against a <see cref="Keyspace"/>.</summary>
internal sealed class DataCommand(
    string name, int arity, CommandTraits traits, KeyPositions keys, string syntax, string summary, DataHandler handler)
    : CommandInfo(name, arity, traits, keys, syntax, summary)
{
    internal DataCommand(
        string name, int arity, CommandTraits traits, KeyPositions keys, string syntax, string summary, RequestParser parser)
        : this(name, arity, traits, keys, syntax, summary, (ref call) => KeyRequests.Handle(ref call, parser, keys)) => Parser = parser;

    public DataHandler Handler { get; } = handler;

    /// <summary>Null if the command travels to its shard as it was sent.</summary>
    internal RequestParser? Parser { get; }
}
