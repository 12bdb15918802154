using Microsoft.EntityFrameworkCore.Design;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.EntityFrameworkCore.Sqlite.Design.Internal;
using Microsoft.Extensions.DependencyInjection;

[assembly: DesignTimeProviderServices("Cluster.Sqlite.EntityFrameworkCore.DesignTimeServices")]

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Makes this package a provider for `dotnet ef dbcontext scaffold`.</summary>
internal sealed class DesignTimeServices : SqliteDesignTimeServices
{
    public override void ConfigureDesignTimeServices(IServiceCollection serviceCollection) => base.ConfigureDesignTimeServices(
        serviceCollection.AddScoped<IDatabaseModelFactory, ModelReader>().AddSingleton<IProviderConfigurationCodeGenerator, UseCall>());

    private sealed class UseCall(ProviderCodeGeneratorDependencies dependencies) : ProviderCodeGenerator(dependencies)
    {
        public override MethodCallCodeFragment GenerateUseProvider(string connectionString, MethodCallCodeFragment? providerOptions)
        {
            Func<DbContextOptionsBuilder, string, Action<SqliteDbContextOptionsBuilder>, DbContextOptionsBuilder> use =
                ClusterSqliteOptionsExtensions.UseClusterSqlite;
            return providerOptions is null
                ? new(use.Method, connectionString)
                : new(use.Method, connectionString, new NestedClosureCodeFragment("sqlite", providerOptions));
        }
    }
}
