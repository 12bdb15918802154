using Cluster.Buckets.Client;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>The writes of one <see cref="IBucket.CommitAsync"/>. Each sees those before it.</summary>
public sealed class BucketBatch
{
    private BsonArray? _commands = [];

    internal BucketBatch()
    {
    }

    public BucketBatch Insert<T>(T document) => Add("insert", CommandArguments.Insert([document]));

    public BucketBatch Replace<T>(BsonValue id, T document, bool upsert = false) =>
        Add("replace", CommandArguments.Replace(id, document, upsert));

    /// <param name="expect">With another number of matches, the batch fails with <see cref="BucketError.UnexpectedCount"/>.</param>
    public BucketBatch Update(BucketQuery query, object update, bool upsert = false, long? expect = null) =>
        Add("update", CommandArguments.Update(query, update, upsert).Add("expect", expect));

    /// <inheritdoc cref="Update"/>
    public BucketBatch Delete(BucketQuery query, long? expect = null) =>
        Add("delete", CommandArguments.Query(query).Add("expect", expect));

    internal BsonDocument Close() => new("commands", Interlocked.Exchange(ref _commands, null));

    private BucketBatch Add(string command, BsonDocument arguments)
    {
        if (_commands is null) throw new InvalidOperationException("The batch has been sent. Add its writes without awaiting anything.");
        _commands.Add(arguments.Add("command", command));
        return this;
    }
}
