using Cluster.Storage;

namespace Cluster.Buckets.Writes;

/// <summary>Runs writes one after another for one commit. A write that fails leaves those before it as they were.</summary>
internal sealed class WriteGroup : IDisposable
{
    private readonly Bucket _bucket;
    private readonly BucketTransaction _whole;
    private readonly GroupSteps? _steps;
    private Catalog _catalog;

    public WriteGroup(Bucket bucket)
    {
        (_bucket, _whole) = (bucket, bucket.BeginTransaction());
        _catalog = _whole.Writer.Catalog;
        if (bucket.StepLimits is { } limits) _steps = new(Pages, limits);
    }

    public bool HasRoom => Pages.CanSave && _steps?.HasRoom != false;

    private PageTransaction Pages => _whole.Pages;

    private Receipts Receipts => new(Pages, _catalog.Counters.ChangeRoot, _whole.Writer.Now, _bucket.InheritedHorizon);

    /// <summary>Whether the failure is the file's, and not that of one write.</summary>
    public static bool IsDamage(Exception e) => e is BucketException { Error: BucketError.Corrupt or BucketError.Failed }
        or StorageFailedException { Failure: StorageFailure.Io };

    /// <summary>After an exception the group must be disposed.</summary>
    public WriteOutcome Run(BucketWrite write)
    {
        _steps?.Add(_catalog);
        Pages.Save();
        if (write.Request is not { } request) return Attempt(write);
        if (Receipts.Find(request) is { } settled) return settled;
        var outcome = Attempt(write);
        // A refusal is recorded too: a delayed attempt must not succeed after the client has seen it.
        if (outcome.IsRehearsal || outcome.Failure is not (null or BucketException { IsFinal: true })) return outcome;
        if (Pages.PageCount == 0)
        {
            _whole.Writer.Initialize();
            _catalog = _whole.Writer.Catalog;
        }

        Receipts.Add(request, outcome);
        return outcome;
    }

    public void Commit()
    {
        if (!Pages.HasChanges) return;
        if (_bucket is { Sequence: 0, InheritedHorizon: > 0 }) Receipts.StoreHorizon();
        _bucket.Commit(Pages, _catalog, _steps?.All);
    }

    public void Dispose() => _whole.Dispose();

    private WriteOutcome Attempt(BucketWrite write)
    {
        _bucket.Listener?.BeginWrite();
        try
        {
            using var part = _bucket.BeginPart(Pages, _catalog, write.Cancellation);
            byte[] reply = RawBson.Encode(write.Run(part));
            bool isRehearsal = part.RehearsedBytes is not null;
            if (isRehearsal) RollBackWrite();
            else _catalog = part.Writer.Catalog;
            return new WriteOutcome(reply) { IsRehearsal = isRehearsal };
        }
        catch (Exception e) when (!IsDamage(e))
        {
            RollBackWrite();
            return new WriteOutcome([], e);
        }
    }

    private void RollBackWrite()
    {
        Pages.RollBackToSaved();
        _bucket.Listener?.UndoWrite();
    }
}
