using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>The statement for one collection of a split query.</summary>
/// <param name="Parent">The index of the earlier part whose rows have that collection.</param>
internal sealed record SplitPart(int Parent, int CollectionId, RelationalCommandResolver Resolver, IReadOnlyList<ReaderColumn?>? Columns)
{
    public const int Root = -1;
}

/// <summary>
/// Runs all statements of a split query in one snapshot, before EF Core reads the first row. By itself EF Core would start each when it
/// first needs it. The application may run other commands by then, and a lost snapshot could not be made up for by starting again.
/// </summary>
internal sealed class SplitQuery(RelationalQueryContext context, SplitPart[] parts)
{
    /// <summary>Of the enumeration that has just begun, until its loader takes them.</summary>
    private RelationalDataReader?[] _ready = [];

    private ContextConnection Connection => (ContextConnection)context.Connection;

    /// <summary>Contexts on a file share their compiled queries with those on a cluster.</summary>
    public RelationalCommandResolver Resolver(RelationalCommandResolver root) =>
        context.Connection is ContextConnection ? parameters => Connection.NewCommand(root(parameters), this) : root;

    public Action<QueryContext, IExecutionStrategy, SplitQueryResultCoordinator> Loader(
        Action<QueryContext, IExecutionStrategy, SplitQueryResultCoordinator> load) =>
        (query, strategy, results) => load(query, strategy, HandOver(results));

    public Func<QueryContext, IExecutionStrategy, SplitQueryResultCoordinator, Task> AsyncLoader(
        Func<QueryContext, IExecutionStrategy, SplitQueryResultCoordinator, Task> load) =>
        (query, strategy, results) => load(query, strategy, HandOver(results));

    /// <summary>Returns the reader of the first statement, which disposes the others.</summary>
    public async Task<RelationalDataReader> RunAsync(IRelationalCommandTemplate root, RelationalCommandParameterObject given, Call call)
    {
        if (call.IsAsync) await Connection.OpenAsync(call.Cancellation).ConfigureAwait(false);
        else Connection.Open();
        try
        {
            for (bool isFirst = true; ; isFirst = false)
            {
                using var snapshot = Connection.Client.Session.ShareSnapshot();
                try
                {
                    return await AttemptAsync(root, given, call).ConfigureAwait(false);
                }
                catch (ClusterSqliteException error) when (snapshot.MayRepeatAfter(error) && (isFirst || call.HasTime))
                {
                    await call.PauseAsync().ConfigureAwait(false);
                }
            }
        }
        finally
        {
            if (call.IsAsync) await Connection.CloseAsync().ConfigureAwait(false);
            else Connection.Close();
        }
    }

    private async Task<RelationalDataReader> AttemptAsync(
        IRelationalCommandTemplate root, RelationalCommandParameterObject given, Call call)
    {
        var first = await ExecuteAsync(root, given.ReaderColumns).ConfigureAwait(false);
        var readers = first.Dependents = new RelationalDataReader?[parts.Length];
        try
        {
            foreach (var (i, part) in parts.Index())
            {
                var parent = part.Parent == SplitPart.Root ? first : readers[part.Parent];
                if (parent is not { DbDataReader.HasRows: true }) continue;
                readers[i] = await ExecuteAsync(part.Resolver(context.Parameters), part.Columns).ConfigureAwait(false);
            }
        }
        catch
        {
            first.Dispose();
            throw;
        }

        _ready = readers;
        return first;

        async Task<QueryCommand.Reader> ExecuteAsync(IRelationalCommandTemplate template, IReadOnlyList<ReaderColumn?>? columns)
        {
            var command = Connection.NewCommand(template, split: null);
            var arguments = new RelationalCommandParameterObject(
                given.Connection, given.ParameterValues, columns, given.Context, given.Logger, given.DetailedErrorsEnabled,
                given.CommandSource);
            return (QueryCommand.Reader)(call.IsAsync
                ? await command.ExecuteReaderAsync(arguments, call.Cancellation).ConfigureAwait(false)
                : command.ExecuteReader(arguments));
        }
    }

    private SplitQueryResultCoordinator HandOver(SplitQueryResultCoordinator results)
    {
        foreach (var (reader, part) in _ready.Zip(parts))
            if (reader is not null) results.SetDataReader(part.CollectionId, reader);
        _ready = [];
        return results;
    }
}
