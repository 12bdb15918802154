using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Metadata.Conventions;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>EF Core builds a separate model for each class that SqlQuery returns. This gives it the rules of the context's model.</summary>
internal sealed class RawQueryMapper(
    AdHocMapperDependencies dependencies, RelationalAdHocMapperDependencies relational, ICurrentDbContext current)
    : RelationalAdHocMapper(dependencies, relational), IModelInitializedConvention
{
    public override ConventionSet BuildConventionSet()
    {
        var conventions = base.BuildConventionSet();
        conventions.ModelInitializedConventions.Add(this);
        return conventions;
    }

    public void ProcessModelInitialized(IConventionModelBuilder modelBuilder, IConventionContext<IConventionModelBuilder> context) =>
        modelBuilder.HasAnnotation(ServerRules.Annotation, current.Context.Model[ServerRules.Annotation]);
}
