using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Repeats work that was not committed, for as long as a command may take. It stands aside in an open transaction.</summary>
internal class FailoverStrategy(ExecutionStrategyDependencies dependencies)
    : ExecutionStrategy(dependencies, int.MaxValue, TimeSpan.FromMilliseconds(500))
{
    private Call? _call;
    private int _acceptedSaves;

    /// <summary>True would make EF Core refuse the application's own transactions, and buffer results that have arrived already.</summary>
    public override bool RetriesOnFailure => false;

    protected DbContext Context => Dependencies.CurrentContext.Context;

    protected override void OnFirstExecution()
    {
        base.OnFirstExecution();
        var connection = ContextConnection.Of(Context);
        _call = connection.Client.IsInTransaction ? null : connection.StartCall(isAsync: false);
        _acceptedSaves = connection.AcceptedSaves;
    }

    protected sealed override bool ShouldRetryOn(Exception exception) =>
        _call is not null && exception is ClusterSqliteException error && !ContextConnection.Of(Context).Client.IsInTransaction
        && MayRepeat(error);

    protected override bool ShouldVerifySuccessOn(Exception exception) => exception is ClusterSqliteException { IsOutcomeUnknown: true };

    /// <summary>A context does not save again what it has taken for saved, so a second attempt would commit without that.</summary>
    protected virtual bool MayRepeat(ClusterSqliteException error) =>
        error.IsTransient && _call!.HasTime && ContextConnection.Of(Context).AcceptedSaves == _acceptedSaves;

    /// <summary>
    /// After a failed save, entities have their temporary keys again, but EF Core still files them under the generated ones. SQLite gives
    /// those out anew, so the next attempt would miss or confuse related entities.
    /// </summary>
    protected override void OnRetry()
    {
        var tracker = Context.GetService<IStateManager>();
        foreach (var entry in tracker.Entries.Where(entry => entry.HasRelationshipSnapshot).ToList())
        {
            var stale = entry.EntityType.GetProperties().Where(property => (property.IsKey() || property.IsForeignKey())
                && entry.HasTemporaryValue(property) && !Equals(entry[property], entry.GetRelationshipSnapshotValue(property))).ToList();
            foreach (var reference in stale.SelectMany(property => property.GetContainingForeignKeys()).Distinct())
                if (reference.DeclaringEntityType.IsAssignableFrom(entry.EntityType)) tracker.UpdateDependentMap(entry, reference);
            foreach (var key in stale.SelectMany(property => property.GetContainingKeys()).Distinct())
                tracker.UpdateIdentityMap(entry, key);
            foreach (var property in stale) entry.SetRelationshipSnapshotValue(property, entry[property]);
        }
    }
}
