using Akka.Persistence.Replicated.Client;
using Cluster.Commands.Collections;
using Entry = Akka.Persistence.Replicated.Client.Entry;

namespace Cluster.Node.Verbs.Journals;

/// <summary>An event or snapshot of the source, in the journal's format.</summary>
/// <param name="Time">An event's time in the journal, or a snapshot's timestamp.</param>
/// <param name="Bytes">An event's body or a snapshot's payload. Empty for an event that is marked as deleted.</param>
internal sealed record SourceRow(string Id, long Number, long Time, string[] Tags, byte[] Bytes)
{
    /// <summary>Whether a stored event is this one, byte for byte.</summary>
    public bool IsSameAs(Entry stored) => stored.TakeNumber() == Time && stored.TakeNumber() == Tags.Length
        && Tags.All(tag => stored.TakeText() == tag) && stored.Rest.Span.SequenceEqual(Bytes);

    /// <summary>As an event of JOURNAL.IMPORT or JOURNAL.AMEND.</summary>
    public void AddTo(Request request) => request.Add(Id).Add(Time).Add(Number).Add(Tags.Length).Add(Request.Of(Tags)).Add(Bytes);
}

/// <summary>
/// What a <see cref="Migration"/> copies. An event's ordering is its time above that of C87. Rows come in pages, of which none is empty.
/// </summary>
internal interface IJournalSource
{
    Task<long> LastOrderingAsync();

    /// <summary>By ascending ordering. It may miss some, which the comparison then finds.</summary>
    IAsyncEnumerable<List<SourceRow>> EventsAfter(long ordering);

    IAsyncEnumerable<List<SourceRow>> EventsOf(string id);

    IAsyncEnumerable<List<SourceRow>> SnapshotsOf(string id);

    /// <summary>The id's highest number if a deletion has left no event with it. Otherwise any number up to the highest.</summary>
    Task<long> MarkOfAsync(string id);

    Task<HashSet<string>> IdsAsync();

    /// <summary>It changes whenever the source does.</summary>
    Task<string> FingerprintAsync();

    /// <summary>What the user must know once the journal is open.</summary>
    string[] AdviceAfter(long lastOrdering);
}
