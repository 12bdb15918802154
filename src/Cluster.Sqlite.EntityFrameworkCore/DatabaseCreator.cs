namespace Cluster.Sqlite.EntityFrameworkCore;

internal sealed class DatabaseCreator(RelationalDatabaseCreatorDependencies dependencies) : RelationalDatabaseCreator(dependencies)
{
    private ContextConnection Connection => (ContextConnection)Dependencies.Connection;

    private DatabaseAccess Access => Connection.Client.Access;

    public override bool Exists() => Run(ExistsAsync);

    public override Task<bool> ExistsAsync(CancellationToken cancellationToken = default) => ExistsAsync(Async(cancellationToken));

    public override bool CanConnect() => CanConnectAsync(isAsync: false, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> CanConnectAsync(CancellationToken cancellationToken = default) =>
        CanConnectAsync(isAsync: true, cancellationToken);

    public override void Create() => Access.CreateAsync(Connection.StartCall(isAsync: false)).GetAwaiter().GetResult();

    public override Task CreateAsync(CancellationToken cancellationToken = default) => Access.CreateAsync(Async(cancellationToken));

    public override void Delete() => DeleteAsync(Connection.StartCall(isAsync: false)).GetAwaiter().GetResult();

    public override Task DeleteAsync(CancellationToken cancellationToken = default) => DeleteAsync(Async(cancellationToken));

    public override bool HasTables() => Run(HasTablesAsync);

    public override Task<bool> HasTablesAsync(CancellationToken cancellationToken = default) => HasTablesAsync(Async(cancellationToken));

    public override bool EnsureCreated() => Run(EnsureCreatedAsync);

    public override Task<bool> EnsureCreatedAsync(CancellationToken cancellationToken = default) =>
        EnsureCreatedAsync(Async(cancellationToken));

    private bool Run(Func<Call, Task<bool>> work) => work(Connection.StartCall(isAsync: false)).GetAwaiter().GetResult();

    private Call Async(CancellationToken cancellation) => Connection.StartCall(isAsync: true, cancellation);

    private Task<bool> ExistsAsync(Call call) => Connection.Client.IsInTransaction ? Task.FromResult(true) : Access.ExistsAsync(call);

    /// <summary>It waits for a new writer, but not for a node to start.</summary>
    private async Task<bool> CanConnectAsync(bool isAsync, CancellationToken cancellation)
    {
        try
        {
            var call = Connection.StartCall(isAsync, cancellation);
            return Connection.Client.IsInTransaction || await Access.ExistsAsync(call, awaitsNodes: false).ConfigureAwait(false);
        }
        catch (Exception error) when (error is not OperationCanceledException)
        {
            return false;
        }
    }

    private Task DeleteAsync(Call call)
    {
        if (Connection.Client.State == System.Data.ConnectionState.Closed) Connection.Client.EndSession();
        SchemaCheck.Forget(Connection.Client);
        return Access.DeleteAsync(call);
    }

    private async Task<bool> HasTablesAsync(Call call)
    {
        // A subscription may store its progress before the application creates its tables.
        const string sql = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*' "
            + $"AND name NOT GLOB '{ClusterConnections.ReservedNames.Prefix}*' LIMIT 1";
        return (await Connection.RunAsync(sql, call).ConfigureAwait(false)).Count > 0;
    }

    /// <summary>The check, the tables and the seed are one transaction, because other instances do the same.</summary>
    private Task<bool> EnsureCreatedAsync(Call call) => new SchemaStrategy(Dependencies.CurrentContext.Context).RunAsync(call, async () =>
    {
        if (!await ExistsAsync(call).ConfigureAwait(false)) await Access.CreateAsync(call).ConfigureAwait(false);
        using var own = Connection.CurrentTransaction is null ? await Connection.BeginAsync(call).ConfigureAwait(false) : null;
        bool isNew = !await HasTablesAsync(call).ConfigureAwait(false);
        if (isNew && call.IsAsync) await CreateTablesAsync(call.Cancellation).ConfigureAwait(false);
        else if (isNew) CreateTables();
        await SeedAsync(isNew, call).ConfigureAwait(false);
        if (own is not null) await Connection.CommitAsync(call).ConfigureAwait(false);
        return isNew;
    });

    private async Task SeedAsync(bool isNew, Call call)
    {
        var context = Dependencies.CurrentContext.Context;
        switch (Dependencies.ContextOptions.FindExtension<CoreOptionsExtension>())
        {
            case null or { Seeder: null, AsyncSeeder: null }: break;
            case { AsyncSeeder: { } seed } when call.IsAsync: await seed(context, isNew, call.Cancellation).ConfigureAwait(false); break;
            case { Seeder: { } seed } when !call.IsAsync: seed(context, isNew); break;
            default: throw new InvalidOperationException("EnsureCreated needs UseSeeding, and EnsureCreatedAsync needs UseAsyncSeeding.");
        }
    }
}
