using Cluster.Client.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Client;

/// <summary>Lets a subscription follow and write the entities of a context that AddDbContext has registered on the same client.</summary>
public static class ClusterClientTableExtensions
{
    /// <summary>
    /// The entities of one type and its subtypes, as a query without tracking and filters would load them. They have their owned types,
    /// but no related entities. A type whose values lie in several tables ends the application's start.
    /// </summary>
    /// <param name="database">The name that AddDbContext got. The entity type gives the table.</param>
    public static SubscriptionSource<Change<TEntity>> Table<TEntity>(this SubscriptionSources from, string database) where TEntity : class
    {
        ArgumentNullException.ThrowIfNull(from);
        ArgumentException.ThrowIfNullOrEmpty(database);
        return new(services =>
        {
            using var scope = services.CreateScope();
            var context = from.Builder.Contexts.Where(one => one.Database == database)
                .Select(one => (DbContext)scope.ServiceProvider.GetRequiredService(one.Type))
                .FirstOrDefault(one => one.Model.FindEntityType(typeof(TEntity)) is not null)
                ?? throw new InvalidOperationException(
                    $"No context of the database {database} has the entity {typeof(TEntity).Name}. The argument of Table is the "
                    + $"database's name, as given to AddDbContext, and not the table's. Databases with a context: {Databases()}.");
            return new TableSource<TEntity>(database, from.Builder.ClientIn(services).GetDatabase(database), context);
        });

        string Databases() => string.Join(", ", from.Builder.Contexts.Select(one => one.Database).Distinct().DefaultIfEmpty("none"));
    }

    /// <summary>
    /// The database of a context. The handler gets the context in a transaction, which it must not end. What it has changed is saved
    /// after each call.
    /// </summary>
    /// <param name="reset">Runs before every copy, and must remove all that the handler has written.</param>
    public static SubscriptionTarget<TContext> Context<TContext>(this SubscriptionTargets into, Func<TContext, Task>? reset = null)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(into);
        return new((services, name) =>
        {
            string database = into.Builder.Contexts.Find(one => one.Type == typeof(TContext)).Database
                ?? throw new InvalidOperationException($"Register {typeof(TContext).Name} with the client's AddDbContext.");
            return new ContextTarget<TContext>(into.Builder.ClientIn(services), database, name);
        }, reset);
    }
}
