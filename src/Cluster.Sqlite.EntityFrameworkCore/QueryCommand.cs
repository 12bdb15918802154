namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>The command that EF Core's queries rent. As the first statement of a <see cref="SplitQuery"/> it runs them all.</summary>
internal sealed class QueryCommand(RelationalCommandBuilderDependencies dependencies) : CheckedCommand(dependencies, "", "", [])
{
    public SplitQuery? Split { get; set; }

    public override void PopulateFrom(IRelationalCommandTemplate commandTemplate)
    {
        base.PopulateFrom(commandTemplate);
        Split = (commandTemplate as QueryCommand)?.Split;
    }

    public override RelationalDataReader ExecuteReader(RelationalCommandParameterObject parameterObject) => Split is null
        ? base.ExecuteReader(parameterObject)
        : RunSplitAsync(parameterObject, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<RelationalDataReader> ExecuteReaderAsync(
        RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) => Split is null
        ? base.ExecuteReaderAsync(parameterObject, cancellationToken)
        : RunSplitAsync(parameterObject, isAsync: true, cancellationToken);

    protected override RelationalDataReader CreateRelationalDataReader() => new Reader();

    private Task<RelationalDataReader> RunSplitAsync(RelationalCommandParameterObject given, bool isAsync, CancellationToken token) =>
        Split!.RunAsync(this, given, ((ContextConnection)given.Connection).StartCall(isAsync, token));

    /// <summary>EF Core disposes only the readers that it has taken, and it takes none if the first row fails.</summary>
    internal sealed class Reader : RelationalDataReader
    {
        public RelationalDataReader?[] Dependents { get; set; } = [];

        public override void Dispose()
        {
            base.Dispose();
            foreach (var reader in Dependents) reader?.Dispose();
        }

        public override async ValueTask DisposeAsync()
        {
            await base.DisposeAsync().ConfigureAwait(false);
            foreach (var reader in Dependents)
                if (reader is not null) await reader.DisposeAsync().ConfigureAwait(false);
        }
    }
}
