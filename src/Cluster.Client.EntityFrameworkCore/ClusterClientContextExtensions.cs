using System.Collections.Concurrent;
using System.Data.Common;
using Cluster.Client;
using Cluster.Sqlite.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Runs EF Core's SQLite provider on a database of a <see cref="ClusterClient"/>.</summary>
public static class ClusterClientContextExtensions
{
    /// <summary>For the connection strings that contexts get later.</summary>
    private static readonly ConcurrentDictionary<string, ClusterClient> OtherClients = new();

    /// <summary>Adds a scoped context and the health check of its database.</summary>
    /// <param name="configure">Adds interceptors or services. <c>UseSqlite(sqlite => …)</c> sets the provider's options.</param>
    public static ClusterClientBuilder AddDbContext<TContext>(
        this ClusterClientBuilder builder, string database, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(database);
        builder.Services.AddDbContext<TContext>(OptionsOf(builder, database, configure));
        builder.Contexts.Add((database, typeof(TContext)));
        return builder.AddDatabaseCheck(database);
    }

    /// <summary>Adds a pooled context and the health check of its database.</summary>
    /// <inheritdoc cref="AddDbContext" path="/param"/>
    public static ClusterClientBuilder AddDbContextPool<TContext>(
        this ClusterClientBuilder builder, string database, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(database);
        builder.Services.AddDbContextPool<TContext>(OptionsOf(builder, database, configure));
        builder.Contexts.Add((database, typeof(TContext)));
        return builder.AddDatabaseCheck(database);
    }

    /// <summary>Takes the place of <c>UseSqlite</c>, as for a factory. It adds no health check.</summary>
    public static DbContextOptionsBuilder UseClusterSqlite(
        this DbContextOptionsBuilder options, ClusterClient client, string database,
        Action<SqliteDbContextOptionsBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        Redirection.AddTo(options.UseSqlite(client.GetDatabase(database).ConnectionString, configure));
        TakeClientStrings(options, database, lack: null);
        return options;
    }

    /// <inheritdoc cref="UseClusterSqlite(DbContextOptionsBuilder, ClusterClient, string, Action{SqliteDbContextOptionsBuilder})"/>
    public static DbContextOptionsBuilder<TContext> UseClusterSqlite<TContext>(
        this DbContextOptionsBuilder<TContext> options, ClusterClient client, string database,
        Action<SqliteDbContextOptionsBuilder>? configure = null)
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)UseClusterSqlite((DbContextOptionsBuilder)options, client, database, configure);

    private static Action<IServiceProvider, DbContextOptionsBuilder> OptionsOf(
        ClusterClientBuilder builder, string database, Action<DbContextOptionsBuilder>? configure) => (services, options) =>
    {
        // `dotnet ef` needs no database to add a migration, and sets that of --connection later.
        string? lack = EF.IsDesignTime ? builder.LackOfConnectionString(services) : null;
        options.UseSqlite(lack is null ? builder.ClientIn(services).GetDatabase(database).ConnectionString : null);
        configure?.Invoke(options);
        Redirection.AddTo(options);
        TakeClientStrings(options, database, lack is null ? null : $"{lack} Or pass such a value to --connection.");
    };

    /// <summary>Only the provider's connection string has the key Database.</summary>
    private static void TakeClientStrings(DbContextOptionsBuilder options, string database, string? lack)
    {
        ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(new ClientDatabase(Translate, lack));

        string Translate(string text) => text == "" || new DbConnectionStringBuilder { ConnectionString = text }.ContainsKey("Database")
            ? text
            : OtherClients.GetOrAdd(text, _ => new(text)).GetDatabase(database).ConnectionString;
    }
}
