using System.CommandLine;
using Cluster.Node.Verbs.Buckets;
using Cluster.Node.Verbs.Journals;

namespace Cluster.Node.Verbs.Archive;

/// <summary>The options with which `archive restore` brings back one bucket or journal.</summary>
internal sealed class ObjectRestoreOptions
{
    private readonly Option<string?> _bucket = Name("--bucket", "The bucket to restore: with --into, or as the new file that --to names.");
    private readonly Option<string?> _collection = Name("--collection", "With --bucket and --into: only this collection.");
    private readonly Option<string?> _journal = Name("--journal", "With --into: the journal to restore. Its target must be empty.");
    private readonly Option<string?> _as = Name("--as", "With --into: another name for the bucket or journal.");

    public void AddTo(Command command)
    {
        command.Add(_bucket);
        command.Add(_collection);
        command.Add(_journal);
        command.Add(_as);
    }

    /// <summary>Returns null unless the options name an object. Throws if they do not fit the others.</summary>
    /// <param name="hasKeyOptions">Whether --keys, --db or --keep-expired is given.</param>
    public Func<ArchivedMoment, CancellationToken, Task<int>>? Choose(
        ParseResult parsed, string? into, string? to, bool onlyMissing, bool hasKeyOptions)
    {
        string? bucket = parsed.GetValue(_bucket), journal = parsed.GetValue(_journal);
        string? collection = parsed.GetValue(_collection), target = parsed.GetValue(_as);
        var output = parsed.InvocationConfiguration.Output;
        Require(collection is null || (bucket is not null && into is not null), "--collection requires --bucket and --into");
        Require(target is null || ((bucket ?? journal) is not null && into is not null), "--as requires --into, and --bucket or --journal");
        if (bucket is null && journal is null) return null;
        Require(bucket is null || journal is null, "specify either --bucket or --journal");
        Require(!hasKeyOptions, "--keys, --db and --keep-expired are for Redis keys, not for a bucket or journal");
        if (journal is not null)
        {
            Require(into is not null, "--journal requires --into HOST:PORT");
            Require(!onlyMissing, "--only-missing: a journal comes back whole, under an empty name");
            return (moment, token) =>
                JournalRestore.RunAsync(moment with { Scratch = to }, journal, into!, target ?? journal, output, token);
        }

        Require((into ?? to) is not null, "--bucket requires --into HOST:PORT, or --to FILE");
        return (moment, token) => into is null
            ? new BucketRestore(moment, bucket!, output, token).ToFileAsync(to!)
            : new BucketRestore(moment with { Scratch = to }, bucket!, output, token)
                .IntoClusterAsync(into, target ?? bucket!, collection, onlyMissing);
    }

    private static Option<string?> Name(string option, string text) => new(option) { HelpName = "NAME", Description = text };

    private static void Require(bool condition, string problem)
    {
        if (!condition) throw new NodeRefusedException(problem);
    }
}
