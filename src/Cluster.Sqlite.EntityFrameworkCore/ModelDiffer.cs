using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations.Internal;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Update.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Lets a migration change the triggers when a column becomes a row version or stops being one. EF Core sees no change.</summary>
internal sealed class ModelDiffer(
    IRelationalTypeMappingSource mappings, IMigrationsAnnotationProvider migrations, IRelationalAnnotationProvider annotations,
    IRowIdentityMapFactory identities, CommandBatchPreparerDependencies batches)
    : MigrationsModelDiffer(mappings, migrations, annotations, identities, batches)
{
    public override bool HasDifferences(IRelationalModel? source, IRelationalModel? target) =>
        base.HasDifferences(source, target) || OnlyIn(source, target).Any() || OnlyIn(target, source).Any();

    /// <summary>The triggers come first, because EF Core warns of SQL that follows the start of a rebuild.</summary>
    public override IReadOnlyList<MigrationOperation> GetDifferences(IRelationalModel? source, IRelationalModel? target)
    {
        var others = base.GetDifferences(source, target);
        var dropped = others.OfType<DropTableOperation>().Select(drop => drop.Name).ToHashSet();
        var lost = OnlyIn(source, target).Where(version => !dropped.Contains(version.Table))
            .Select(version => version.DropTriggers + (HasColumn(target, version) ? version.CreatePlaceholder : ""));
        var gained = OnlyIn(target, source).Where(version => HasColumn(source, version))
            .Select(version => version.DropTriggers + (version.MayBeOurs ? version.CreateTriggers : ""));
        return [.. lost.Concat(gained).Select(sql => new SqlOperation { Sql = sql }), .. others];
    }

    private static IEnumerable<RowVersion> VersionsOf(IRelationalModel? model) => model?.Tables.SelectMany(RowVersion.In) ?? [];

    private static IEnumerable<RowVersion> OnlyIn(IRelationalModel? model, IRelationalModel? other) =>
        VersionsOf(model).ExceptBy(VersionsOf(other).Select(version => version.TriggerName), version => version.TriggerName);

    private static bool HasColumn(IRelationalModel? model, RowVersion version) =>
        model?.Tables.Any(table => table.Name == version.Table && table.FindColumn(version.Column) is not null) == true;
}
