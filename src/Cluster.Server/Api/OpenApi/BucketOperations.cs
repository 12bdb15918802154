using Cluster.Buckets;
using Cluster.Buckets.Commands;
using Cluster.Commands.Collections;
using Cluster.Shards.Batches;
using static Cluster.Server.Api.OpenApi.ApiBody;
using static Cluster.Server.Api.OpenApi.ApiField;

namespace Cluster.Server.Api.OpenApi;

/// <summary>Describes the rows below /api/buckets. Their arguments and replies are BSON documents, not records.</summary>
internal static class BucketOperations
{
    private static readonly ApiField Filter = new("filter", "object", "Which documents. {} matches all.");
    private static readonly ApiField Update = new("update", "object", "Operators such as $inc, or new values by field.");
    private static readonly ApiField Upsert = Flag("upsert", "Insert a document if none matches.");
    private static readonly ApiField OneField = Text("field", "Such as address.city.").Required();
    private static readonly ApiField Expect = Number("expect", "Roll back unless this many documents match.");
    private static readonly ApiField RequestId = Text("requestId", "A UUID of version 7. A repeat with it gets the first reply.");
    private static readonly ApiField IndexFields = Text("fields", "Such as city,-age.").Required();

    private static readonly ApiField Collection = Text("collection", "The collection, in a bucket that has collections.");
    private static readonly ApiField IfVersion = Text("ifVersion", "Fail unless the document has this version, or with * any.");

    private static readonly ApiField[] Reading =
        [Flag("local", "Read without a quorum. The result may be old."), Flag("exact", "Wrap 64-bit integers in $numberLong.")];

    private static readonly ApiField[] Selection =
    [
        Text("sort", "Such as city,-age."), Number("offset", "Matches to skip."), Number("limit", "The most matches to take."),
        Text("hint", "The index to use, or $natural for none."),
    ];

    private static readonly ApiField[] Shape = [Text("pick", "Only these fields, such as city,age."), Text("omit", "All but these.")];
    private static readonly ApiField[] Query = [Filter, .. Selection, .. Shape, .. Reading];

    private static readonly ApiBody Inserted = Result(new ApiField("ids", "array", "The _id of each document."));
    private static readonly ApiBody Existed = Result(Flag("existed", "Whether it was there before."));
    private static readonly ApiBody Deleted = Result(Number("deleted", "How many documents."));

    private static readonly ApiField[] StatusFields =
    [
        Number("documents", "How many it has."), new("indexes", "array", "Each with fields, unique and sparse."),
        Number("sequence", "The last commit."), Number("firstChange", "The oldest retained change."), Number("lastChange", "The newest."),
        Text("changeCursor", "The cursor of the newest."), Number("pages", "Pages of the file."), Number("freePages", "The unused ones."),
        Number("walBytes", "The size of the copy's WAL."), Flag("isReplica", "Whether the copy is a replica."),
    ];

    private static readonly ApiBody Status =
        Of([.. StatusFields.Select(field => field.Required()), new("collections", "array", "Their names, if it has collections.")]);

    private static readonly ApiField[] Change =
    [
        Number("sequence", "Its number."), Text("kind", "What happened."), new("id", null, "The _id."), Text("time", "In ISO 8601."),
        Text("cursor", "Pass it as after to go on."), new("document", "object", "The new document."),
    ];

    public static ApiOperation? Describe(string method, string path) => Route(method, path) switch
    {
        // The body of such a route is a document, so its collection is a parameter.
        { Id: "postDocuments" or "getDocument" or "putDocument" or "deleteDocument" } own =>
            own with { Query = [.. own.Query, Collection] },
        var other => other,
    };

    private static ApiOperation? Route(string method, string path) => (method, path.Split('/')[1..]) switch
    {
        (_, not ["api", "buckets", ..]) => null,
        ("GET", [_, _]) => new(
            "listBuckets", "The buckets", Result(new ApiField("buckets", "array", "Their names.")),
            Flag("rights", "Add the lists readable and writable, for the caller.")),
        ("GET", [_, _, _]) => Command("status")! with { Id = "getBucket" },
        ("DELETE", [_, _, _]) => new("deleteBucket", "Delete a whole bucket", Result(Number("deletedBytes", "The size of its log."))),
        ("GET", [.., "documents"]) => Command("find")! with { Id = "getDocuments" },
        ("POST", [.., "documents"]) => new("postDocuments", "Insert an object, an array or NDJSON", Inserted) { Request = Json },
        ("GET", [.., "{id}"]) => new("getDocument", "Read a document", Json, Reading),
        ("PUT", [.., "{id}"]) => new("putDocument", "Store a document", Existed) { Request = Json },
        ("DELETE", [.., "{id}"]) => new("deleteDocument", "Delete a document", Deleted),
        ("GET", [.., var name]) when Command(name) is { } read => read with { Id = read.Id + "ByUrl" },
        ("POST", [.., var name]) when Command(name) is { } any => any with
        {
            Query = name == "vacuum" || BucketCommands.Reads.Contains(name) ? [] : [RequestId],
            Request = any.Query is [] ? null : Of(any.Query),
        },
        _ => null,
    };

    private static ApiOperation? Command(string name) => (name, OnDocuments(name)) switch
    {
        (CollectionCommands.Drop, _) => new("dropCollection", "Remove a collection", Existed, Collection.Required()),
        (not ("verify" or "vacuum" or "transaction" or "set-expiry"), { } own) => own with { Query = [.. own.Query, Collection] },
        (_, var other) => other,
    };

    private static ApiOperation? OnDocuments(string name) => name switch
    {
        "find" => new(
            "findDocuments", "Stream the matching documents", Lines,
            [.. Query, Flag("versions", "Return each as an object with its version and document.")]),
        "count" => new("countDocuments", "Count the matches", Result(Number("count", "How many.")), Query),
        "distinct" => new(
            "getDistinctValues", "The different values of a field", Result(new ApiField("values", "array", "In ascending order.")),
            [OneField, Filter, .. Selection, .. Reading]),
        "explain" => new("explainQuery", "Run a query and return its plan", Of<QueryPlan>(), Query),
        "changes" => new("getBucketChanges", "The changes after a cursor", Lines with { Fields = Change },
        [
            Text("after", "A cursor. The default is the oldest change."), Number("limit", "1,000 by default, and at most 10,000."),
            Number("wait", "Seconds to wait for one, at most 30."), .. Reading,
        ]),
        "status" => new("getBucketStatus", "Counts and indexes of this node's copy", Status, Reading),
        "verify" => new("verifyBucket", "Check this node's copy", Status, Reading),
        "vacuum" => new("vacuumBucket", "Rebuild the bucket without unused pages", Status),
        "insert" => new("insertDocuments", "Insert documents", Inserted, new ApiField("documents", "array", "Objects.").Required()),
        "replace" => new(
            "replaceDocument", "Replace a document", Existed, new ApiField("id", null, "Its _id.").Required(),
            new ApiField("document", "object", "The new one.").Required(), Flag("upsert", "Insert it if it is missing."), IfVersion),
        "update" => new(
            "updateDocuments", "Change the matches",
            Of(Number("matched", "How many documents.").Required(), new ApiField("insertedId", null, "The _id that an upsert has added.")),
            [Filter.Required(), Update.Required(), Upsert, Expect, .. Selection]),
        "find-and-modify" => new(
            "findAndModify", "Change or delete the first match, and return it", Result(new ApiField("document", null, "Null if none.")),
            [Filter.Required(), Update, Upsert, Flag("new", "Return the result."), Flag("remove", "Delete it."), .. Selection, .. Shape]),
        "delete" => new("deleteDocuments", "Delete the matches", Deleted, [Filter.Required(), Expect, IfVersion, .. Selection]),
        "index" => new(
            "createIndex", "Create an index", Of(Flag("created", "It is new.").Required(), Flag("newBucket", "So is the bucket.")),
            IndexFields, Flag("unique", "Refuse equal keys."), Flag("sparse", "Leave out documents without the fields.")),
        "drop-index" => new("dropIndex", "Drop an index", Existed, IndexFields),
        "set-expiry" => new(
            "setExpiry", "Let documents expire after a date",
            Of(Flag("changed", "It was set otherwise.").Required(), Flag("newBucket", "The bucket is new.")),
            OneField, Number("seconds", "The time after that date."), Flag("off", "End the expiry instead.")),
        "delete-expired" => new("deleteExpired", "Delete expired documents now", Deleted, Number("limit", "The most to delete.")),
        "transaction" => new(
            "runTransaction", "Run several writes as one", Result(new ApiField("results", "array", "The reply of each.")),
            new ApiField("commands", "array", "Objects with the name of a write in command, and its arguments.").Required()),
        _ => null,
    };

    private static ApiBody Result(params ApiField[] fields) => Of([.. fields.Select(field => field.Required())]);
}
