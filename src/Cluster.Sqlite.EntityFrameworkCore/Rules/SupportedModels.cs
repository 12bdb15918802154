using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Metadata.Conventions;
using Microsoft.EntityFrameworkCore.Metadata.Conventions.Infrastructure;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Knows the models that are built with this package's services. A ModelBuilder cannot tell by itself.</summary>
internal sealed class SupportedModels : IConventionSetPlugin, IModelInitializedConvention
{
    private static readonly ConditionalWeakTable<IReadOnlyModel, object> Models = new();

    public static bool Contain(IReadOnlyModel model) => Models.TryGetValue(model, out _);

    public ConventionSet ModifyConventions(ConventionSet conventionSet)
    {
        conventionSet.ModelInitializedConventions.Add(this);
        return conventionSet;
    }

    public void ProcessModelInitialized(IConventionModelBuilder modelBuilder, IConventionContext<IConventionModelBuilder> context) =>
        Models.AddOrUpdate(modelBuilder.Metadata, this);
}
