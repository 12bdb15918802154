using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Sqlite.Storage.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>All models share one source of type mappings. This one passes each question to the source for the model's rules.</summary>
internal sealed class MappingSource : SqliteTypeMappingSource
{
    private readonly ServerMappings _postgreSql, _sqlServer;

    public MappingSource(TypeMappingSourceDependencies dependencies, RelationalTypeMappingSourceDependencies relational)
        : base(dependencies, relational)
    {
        _postgreSql = new(dependencies, relational, DatabaseServer.PostgreSql);
        _sqlServer = new(dependencies, relational, DatabaseServer.SqlServer);
    }

    public override CoreTypeMapping? FindMapping(IProperty property) =>
        For(property.DeclaringType.Model) is { } source ? source.FindMapping(property) : base.FindMapping(property);

    public override CoreTypeMapping? FindMapping(IElementType elementType) =>
        For(elementType.CollectionProperty.DeclaringType.Model) is { } source
            ? source.FindMapping(elementType)
            : base.FindMapping(elementType);

    public override RelationalTypeMapping? FindMapping(Type type, IModel model, CoreTypeMapping? elementMapping = null) =>
        For(model) is { } source ? source.FindMapping(type, model, elementMapping) : base.FindMapping(type, model, elementMapping);

    private ServerMappings? For(IReadOnlyModel model) => ServerRules.Of(model) switch
    {
        DatabaseServer.PostgreSql => _postgreSql,
        DatabaseServer.SqlServer => _sqlServer,
        _ => null,
    };
}
