using System.Collections.Immutable;
using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Metadata.Conventions.Infrastructure;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Sqlite.Query.Internal;
using Microsoft.EntityFrameworkCore.Storage.Internal;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>
/// Gives a context this package's services if its final connection names a cluster, and those of a file otherwise. Each context decides
/// for itself, because a later call may change the connection, and EF Core shares one service provider among connection strings.
/// </summary>
/// <param name="own">What the application had put in the place of those services. They serve on a cluster too.</param>
internal sealed class Redirection(ImmutableDictionary<Type, Type> own) : IDbContextOptionsExtension
{
    private static readonly (Type Service, Type Ours)[] Services =
    [
        (typeof(IRelationalConnection), typeof(ContextConnection)),
        (typeof(IShapedQueryCompilingExpressionVisitorFactory), typeof(SplitQueryCompiler.Factory)),
        (typeof(IModificationCommandBatchFactory), typeof(SaveBatch.Factory)),
        (typeof(IBatchExecutor), typeof(SaveExecutor)),
        (typeof(IRelationalDatabaseCreator), typeof(DatabaseCreator)),
        (typeof(IHistoryRepository), typeof(MigrationHistory)),
        (typeof(IMigrationCommandExecutor), typeof(AtomicMigrationExecutor)),
        (typeof(IMigrator), typeof(RepeatingMigrator)),
    ];

    /// <summary>For row versions, on a file too, and for the rules of other servers. Each extends the provider's class.</summary>
    private static readonly (Type Service, Type Ours)[] Extensions =
    [
        (typeof(IRelationalCommandBuilderFactory), typeof(CheckedCommand.Factory)),
        (typeof(IModificationCommandFactory), typeof(RowChange.Factory)),
        (typeof(IMigrationsSqlGenerator), typeof(SchemaWriter)),
        (typeof(IRelationalTypeMappingSource), typeof(MappingSource)),
        (typeof(IRelationalSqlTranslatingExpressionVisitorFactory), typeof(QueryTranslator.Factory)),
        (typeof(IAdHocMapper), typeof(RawQueryMapper)),
    ];

    /// <summary>The same, for row versions. The application may replace these.</summary>
    private static readonly (Type Service, Type Ours)[] VersionExtensions =
    [
        (typeof(IDatabase), typeof(CheckedDatabase)),
        (typeof(IMigrationsModelDiffer), typeof(ModelDiffer)),
    ];

    public DbContextOptionsExtensionInfo Info => field ??= new Description(this);

    private ImmutableDictionary<Type, Type> Own => own;

    /// <summary>A ReplaceService that follows takes the place of the service altogether.</summary>
    public static void AddTo(DbContextOptionsBuilder options)
    {
        options.UseSqlite();
        var earlier = options.Options.FindExtension<Redirection>();
        var own = (earlier?.Own ?? ImmutableDictionary<Type, Type>.Empty).SetItems(TakeReplacements(options));
        ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(new Redirection(own));
        if (RelationalOptionsExtension.Extract(options.Options).ExecutionStrategyFactory is not null) return;
        options.UseSqlite(sqlite => sqlite.ExecutionStrategy(dependencies =>
            dependencies.CurrentContext.Context.GetService<Target>().IsCluster
                ? new FailoverStrategy(dependencies)
                : new NonRetryingExecutionStrategy(dependencies)));
    }

    /// <summary>The rules of another server would hold only in part with an application's own class for one of these.</summary>
    public static void RequireOwnServices(DbContext context)
    {
        foreach (var (service, ours) in Extensions.Append((typeof(IQuerySqlGeneratorFactory), typeof(SqliteQuerySqlGeneratorFactory))))
        {
            if (context.GetInfrastructure().GetRequiredService(service).GetType() != ours)
                throw new NotSupportedException($"UseRulesOf needs its own {service.Name}, but the application has replaced that.");
        }
    }

    public void ApplyServices(IServiceCollection services)
    {
        foreach (var (service, ours) in Extensions.Concat(VersionExtensions))
        {
            var usual = services.Last(descriptor => descriptor.ServiceType == service);
            if (usual.ImplementationType != ours.BaseType) continue;
            services[services.IndexOf(usual)] = usual.Lifetime == ServiceLifetime.Scoped
                ? new(service, UnlessReplaced(usual, MakerOf(ours)), usual.Lifetime)
                : new(service, ours, usual.Lifetime);
        }

        services.AddScoped<IConventionSetPlugin, SupportedModels>();
        services.AddScoped(QueryWriter.Factory.DependenciesOfCompiler);
        services.AddScoped<Target>();
        foreach (var (service, ours) in Services)
        {
            var usual = services.Last(descriptor => descriptor.ServiceType == service);
            services[services.IndexOf(usual)] = new(service, UnlessReplaced(usual, Choice(usual, ours)), ServiceLifetime.Scoped);
        }
    }

    public void Validate(IDbContextOptions options)
    {
        if (options.FindExtension<CoreOptionsExtension>()?.InternalServiceProvider is not null)
            throw new InvalidOperationException("UseClusterSqlite brings services of its own, so it excludes UseInternalServiceProvider.");

        // EF Core would not find the provider's class, and a singleton cannot ask a context's options for its replacement.
        var replaced = options.FindExtension<CoreOptionsExtension>()?.ReplacedServices;
        foreach (var (service, ours) in Extensions.Where(extension => IsSingleton(extension.Service)))
        {
            if (replaced?.ContainsKey((service, ours.BaseType)) == true)
                throw new InvalidOperationException($"With UseClusterSqlite, replace {service.Name} without naming {ours.BaseType!.Name}.");
        }

        static bool IsSingleton(Type service) =>
            EntityFrameworkRelationalServicesBuilder.RelationalServices.TryGetValue(service, out var traits)
            && traits.Lifetime == ServiceLifetime.Singleton;
    }

    /// <summary>EF Core applies them last, whatever the connection is. It has no call that removes one.</summary>
    private static Dictionary<Type, Type> TakeReplacements(DbContextOptionsBuilder options)
    {
        Dictionary<Type, Type> taken = [];
        foreach (var (service, _) in Services)
        {
            var core = options.Options.FindExtension<CoreOptionsExtension>();
            if (core?.ReplacedServices?.GetValueOrDefault((service, null)) is not { } replacement) continue;
            var copy = core.WithReplacedService(service, replacement);
            ((IDictionary<(Type, Type?), Type>)copy.ReplacedServices!).Remove((service, null));
            ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(copy);
            taken[service] = replacement;
        }

        return taken;
    }

    private static Func<IServiceProvider, object> MakerOf(Type type)
    {
        var make = new Lazy<ObjectFactory>(() => ActivatorUtilities.CreateFactory(type, []));
        return services => make.Value(services, null);
    }

    /// <summary>A ReplaceService that names the provider's class always wins. EF Core cannot see that class behind a factory.</summary>
    private static Func<IServiceProvider, object> UnlessReplaced(ServiceDescriptor usual, Func<IServiceProvider, object> make) =>
        services =>
        {
            var replaced = services.GetRequiredService<IDbContextOptions>().FindExtension<CoreOptionsExtension>()?.ReplacedServices;
            return replaced?.GetValueOrDefault((usual.ServiceType, usual.ImplementationType)) is { } replacement
                ? ActivatorUtilities.CreateInstance(services, replacement)
                : make(services);
        };

    /// <summary>The history and the migrator wrap the service that a file would get. The others yield to the application's.</summary>
    private static Func<IServiceProvider, object> OnCluster(Type ours, Func<IServiceProvider, object> onFile, bool isReplaced)
    {
        if (ours == typeof(MigrationHistory))
        {
            return services => new MigrationHistory(
                (IHistoryRepository)onFile(services), isReplaced ? new(services.GetRequiredService<ICurrentDbContext>()) : null);
        }

        if (ours == typeof(RepeatingMigrator))
            return services => new RepeatingMigrator((IMigrator)onFile(services), services.GetRequiredService<ICurrentDbContext>());
        return isReplaced ? onFile : MakerOf(ours);
    }

    private Func<IServiceProvider, object> Choice(ServiceDescriptor usual, Type ours)
    {
        var replacement = own.GetValueOrDefault(usual.ServiceType);
        var onFile = replacement is null ? usual.ImplementationFactory ?? MakerOf(usual.ImplementationType!) : MakerOf(replacement);
        var onCluster = OnCluster(ours, onFile, isReplaced: replacement is not null);

        // Both kinds of context share the compiled queries.
        if (ours == typeof(SplitQueryCompiler.Factory)) return onCluster;
        return services => services.GetRequiredService<Target>().IsCluster ? onCluster(services) : onFile(services);
    }

    private sealed class Target(IDbContextOptions options, INamedConnectionStringResolver names)
    {
        public bool IsCluster { get; } = RelationalOptionsExtension.Extract(options) switch
        {
            { Connection: { } connection } => connection is ClusterSqliteConnection,
            { ConnectionString: { } text } => !ConnectionSettings.NamesFile(names.ResolveConnectionString(text)),
            _ => true,
        };
    }

    private sealed class Description(Redirection redirection) : DbContextOptionsExtensionInfo(redirection)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => "";

        public override int GetServiceProviderHashCode() => redirection.Own.Count;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) =>
            other.Extension is Redirection that && that.Own.Count == redirection.Own.Count && that.Own.All(redirection.Own.Contains);

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) =>
            debugInfo["Cluster:Redirection"] = $"{GetServiceProviderHashCode()}";
    }
}
