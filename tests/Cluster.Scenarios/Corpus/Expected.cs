using System.Text.Json;

namespace Cluster.Scenarios.Corpus;

/// <summary>A corpus's expected.json: how its nodes ran, and what the release that wrote it has read back.</summary>
/// <param name="Lines">The options of each node's command line.</param>
/// <param name="Authority">The file of the certificate authority, or null without TLS.</param>
/// <param name="Identity">The file of the archive's key, or null if it is not encrypted.</param>
/// <param name="Data">Questions that the cluster and its restores answer alike.</param>
/// <param name="State">Questions about what a restore does not keep.</param>
/// <param name="Edits">Writes that together change nothing.</param>
internal sealed record Expected(
    string[][] Lines, string User, string Password, string? Authority, string? Identity, bool IsResharding, string[] Databases,
    Question[] Data, Question[] State, Question[] Edits, Caller[] Access, StoredSlot[] Slots, ApplicationData Application,
    ApplicationData Files, ReplicatedFile? Replicator);

/// <summary>A Redis command or an HTTP request, with its answer.</summary>
/// <param name="Answer">For a request, the list of the reply's JSON values. Their objects may gain properties.</param>
/// <param name="Unordered">The length of the groups in a reply whose order is not defined, or 0.</param>
/// <param name="Request">The method and the path.</param>
internal sealed record Question(
    JsonElement Answer, string[]? Command = null, int Database = 0, int Unordered = 0, string? Request = null, string? Body = null,
    int Status = 200);

/// <summary>Which commands and requests were allowed to somebody. Without a user, the caller is anonymous.</summary>
internal sealed record Caller(string? User, string? Password, Dictionary<string, bool> Commands, Dictionary<string, bool> Requests);

/// <param name="Cursor">What its consumer has stored. Null for the kinds that had no cursors.</param>
internal sealed record StoredSlot(string Name, string Kind, string? Cursor, FeedLine[] Unread);

/// <summary>A line of a feed. The feed of strings had a value or a type in place of the arguments.</summary>
internal sealed record FeedLine(string? Op, int Db, string? Key, string[]? Args, string? Value, string? Type, string? Error);

/// <summary>What was written through the .NET libraries.</summary>
internal sealed record ApplicationData(Dictionary<string, string> Notebooks, string[] Tagged, Dictionary<string, StoredBucket> Buckets);

/// <param name="Documents">Null in a cluster, where they are among the questions.</param>
/// <param name="Customers">Null if the bucket was not written as objects.</param>
internal sealed record StoredBucket(string[]? Documents, string[]? Customers);

/// <summary>The result of a query on a SQLite file, and on its backup, which lacks the last commit.</summary>
internal sealed record ReplicatedFile(string Query, string Backup, string File);
