using System.Data.Common;
using Cluster.Client.Subscriptions;
using Cluster.Feed;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Client.EntityFrameworkCore;

/// <summary>Loads the rows of a feed with EF Core's own query, so that an entity is what the application would have read.</summary>
internal sealed class TableSource<TEntity> : Source<Change<TEntity>> where TEntity : class
{
    private readonly DbDataSource _database;
    private readonly Type _contextType;
    private readonly EntityTable _table;
    private readonly RowQuery _rows;

    /// <param name="context">It is used only here.</param>
    public TableSource(string databaseName, DbDataSource database, DbContext context)
    {
        _database = database;
        _contextType = context.GetType();
        _table = EntityTable.Of(context.GetService<IDesignTimeModel>().Model.FindEntityType(typeof(TEntity))!);
        _rows = new(_table);
        Feed = FeedSource.Sqlite(databaseName, _table.Name);
    }

    public override string Description => $"table {_table.Name} of {Feed.Name}";

    public override FeedSource Feed { get; }

    public override string Rules => $"sqlite-read:{Feed.Name}";

    public override bool Delivers(Written written) => written is Written.Table table && table.Database == Feed.Name
        && string.Equals(table.Name, _table.Name, StringComparison.OrdinalIgnoreCase);

    public override bool Selects(FeedChange change) => change.Operation is "insert" or "update" or "delete";

    public override async Task<List<Change<TEntity>>> TranslateAsync(IEnumerable<FeedChange> changes, SubscriptionContext context)
    {
        var db = CreateContext(context.Services);
        await using var disposing = db.ConfigureAwait(false);
        var query = db.Set<TEntity>().AsNoTracking().IgnoreQueryFilters().IgnoreAutoIncludes().AsSingleQuery();
        List<Change<TEntity>> typed = [];
        using var connection = _rows.Open();
        foreach (var change in changes)
        {
            var old = await LoadAsync(change.OldRow).ConfigureAwait(false);
            var @new = await LoadAsync(change.NewRow).ConfigureAwait(false);
            if ((old ?? @new) is not null) typed.Add(new(old, @new, change.Time));
        }

        return typed;

        // The query finds nothing in the row of a sibling type.
        async Task<TEntity?> LoadAsync(FeedRow? row)
        {
            if (row is null) return null;
            await _rows.SelectAsync(row, _database, context.CancellationToken).ConfigureAwait(false);
            return (await query.ToListAsync(context.CancellationToken).ConfigureAwait(false)).SingleOrDefault();
        }
    }

    /// <summary>It has no log, which would get a query for each row although no node does.</summary>
    private DbContext CreateContext(IServiceProvider scope)
    {
        var usual = (DbContextOptions)((DbContext)scope.GetRequiredService(_contextType)).GetService<IDbContextOptions>();
        var core = usual.FindExtension<CoreOptionsExtension>()!
            .WithInterceptors([_rows]).WithLoggerFactory(NullLoggerFactory.Instance).WithMaxPoolSize(null);
        return (DbContext)ActivatorUtilities.CreateInstance(scope, _contextType, usual.WithExtension(core));
    }
}
