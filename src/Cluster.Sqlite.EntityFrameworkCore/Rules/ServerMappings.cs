using System.Data.Common;
using System.Globalization;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Sqlite.Storage.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Chooses the <see cref="StoredType"/> for what a model says about a property, in the terms of its former server.</summary>
internal sealed class ServerMappings(
    TypeMappingSourceDependencies dependencies, RelationalTypeMappingSourceDependencies relational, DatabaseServer server)
    : SqliteTypeMappingSource(dependencies, relational)
{
    private bool IsPostgreSql => server == DatabaseServer.PostgreSql;

    /// <summary>Whether a server fills the values of the type of that name with spaces.</summary>
    public static bool IsPadded(string? type) => type?.ToLowerInvariant() is "char" or "character" or "bpchar" or "nchar";

    public override CoreTypeMapping? FindMapping(IProperty property)
    {
        if (base.FindMapping(property) is not RelationalTypeMapping mapping) return null;
        var type = StoredType.Of(mapping);
        var provided = mapping.Converter?.ProviderClrType ?? mapping.ClrType;
        object? collation = property[RelationalAnnotationNames.Collation]
            ?? property.DeclaringType.Model[RelationalAnnotationNames.Collation];
        if (type is { IsText: true } && collation is string name)
            return Renamed(mapping, type with { Kind = KindOfCollation(name, isTrimmed: type.IsTrimmed || !IsPostgreSql) });

        if (mapping.Converter == Converters.OffsetToUtc) return WithOffsetInJson(mapping, property);

        // A key must have the type INTEGER to be generated.
        if (property.IsKey() || property.IsForeignKey()) return mapping;
        if (provided == typeof(int)) return Renamed(mapping, new(ValueKind.Int32));
        return provided == typeof(short) ? Renamed(mapping, new(ValueKind.Int16)) : mapping;
    }

    public override CoreTypeMapping? FindMapping(IElementType elementType) => base.FindMapping(elementType) switch
    {
        { } mapping when mapping.Converter == Converters.OffsetToUtc => WithOffsetInJson(mapping, elementType.CollectionProperty),
        var mapping => mapping,
    };

    protected override RelationalTypeMapping? FindMapping(in RelationalTypeMappingInfo mappingInfo)
    {
        if (mappingInfo.ClrType is not { } clr) return base.FindMapping(mappingInfo);

        // Another server's name of a type would give the column a wrong affinity.
        var plain = base.FindMapping(new RelationalTypeMappingInfo(clr, mappingInfo.ElementTypeMapping));
        if (plain is null) return null;
        if (clr == typeof(TimeOnly) && IsPostgreSql) return (RelationalTypeMapping)plain.WithComposedConverter(Converters.CutTimeOfDay);
        if ((StoredType.Named(mappingInfo.StoreTypeName) ?? TypeOf(clr, mappingInfo)) is not { } type) return plain;
        var (provided, converter) = type.Kind switch
        {
            ValueKind.Decimal when clr == typeof(decimal) => (new DecimalMapping(type.Name), null),
            ValueKind.UtcTime when clr == typeof(DateTime) => (plain, Converters.Utc),
            ValueKind.UtcTime when clr == typeof(DateTimeOffset) => (SqliteDateTimeTypeMapping.Default, Converters.OffsetToUtc),
            ValueKind.OffsetTime when clr == typeof(DateTimeOffset) => (SqliteStringTypeMapping.Default, Converters.OffsetToText),
            ValueKind.Duration when clr == typeof(TimeSpan) =>
                (LongTypeMapping.Default, IsPostgreSql ? Converters.CutTicks : Converters.Ticks),
            ValueKind.LocalTime when clr == typeof(DateTime) && IsPostgreSql => (plain, Converters.CutTime),
            _ => (plain, null),
        };
        var mapping = Renamed(provided, type);
        return converter is null ? mapping : (RelationalTypeMapping)mapping.WithComposedConverter(converter);
    }

    private static CoreTypeMapping WithOffsetInJson(CoreTypeMapping mapping, IProperty property) => property.DeclaringType.IsMappedToJson()
        ? mapping.WithComposedConverter(converter: null, jsonValueReaderWriter: Converters.OffsetInJson)
        : mapping;

    /// <summary>EF Core gives a concatenation the mapping of a part only if that is Unicode and has no size.</summary>
    private static RelationalTypeMapping Renamed(RelationalTypeMapping mapping, StoredType type) =>
        mapping.WithTypeMappingInfo(new RelationalTypeMappingInfo(unicode: true)).WithStoreTypeAndSize(type.Name, size: null);

    /// <param name="isTrimmed">SQL Server compares all text without its trailing spaces, and PostgreSQL that of a fixed length.</param>
    private static ValueKind KindOfCollation(string collation, bool isTrimmed) => collation.ToUpperInvariant() switch
    {
        var name when name is "C" or "POSIX" or "C.UTF8" or "C.UTF-8" or "UCS_BASIC" or "BINARY" || name.Contains("_BIN") =>
            isTrimmed ? ValueKind.TrimmedBinaryText : ValueKind.BinaryText,
        var name when name == "NOCASE" || name.Contains("_CI_AS") => ValueKind.CaselessText,
        var name when name is "DEFAULT" or "UNICODE" or ['E', 'N', '_' or '-', ..] or "UND-X-ICU" || name.Contains("_CS_AS") =>
            isTrimmed ? ValueKind.TrimmedText : ValueKind.Text,
        _ => throw new NotSupportedException(
            $"The collation {collation} has no equal here. Name NOCASE to ignore case, BINARY to sort by bytes, or DEFAULT."),
    };

    private StoredType? TypeOf(Type clr, RelationalTypeMappingInfo info)
    {
        string? name = info.StoreTypeNameBase?.ToLowerInvariant();
        int? length = info.Size > 0 ? info.Size : null;
        int? precision = info.Precision ?? info.Size;
        if (clr == typeof(decimal)) return DecimalOf(name, precision, info.Scale);
        if (clr == typeof(TimeSpan)) return new(ValueKind.Duration);
        if (clr == typeof(Guid)) return new(ValueKind.Guid);
        if (clr == typeof(byte[])) return length is null ? null : new(ValueKind.Blob, length);
        if (clr == typeof(DateTimeOffset)) return new(IsPostgreSql ? ValueKind.UtcTime : ValueKind.OffsetTime, precision);
        if (clr == typeof(DateTime))
        {
            bool isUtc = name is null or "timestamptz"
                || info.StoreTypeName!.EndsWith("with time zone", StringComparison.OrdinalIgnoreCase);
            return name == "date" ? new(ValueKind.Date) : new(IsPostgreSql && isUtc ? ValueKind.UtcTime : ValueKind.LocalTime, precision);
        }

        if (clr != typeof(string)) return null;
        if (name is "json" or "jsonb" || info.ElementTypeMapping is not null) return new(ValueKind.Json);
        if (!IsPostgreSql || name == "citext") return new(ValueKind.CaselessText, length);
        return new(info.IsFixedLength == true || IsPadded(name) ? ValueKind.TrimmedText : ValueKind.Text, length);
    }

    private StoredType DecimalOf(string? name, int? precision, int? scale) => (name, precision) switch
    {
        ("money" or "smallmoney", _) => new(ValueKind.Decimal, 19, IsPostgreSql ? 2 : 4),
        (_, null) when IsPostgreSql => new(ValueKind.Decimal),
        _ => new(ValueKind.Decimal, precision ?? 18, scale ?? (IsPostgreSql || name is not null ? 0 : 2)),
    };

    /// <summary>Keeps the decimal places of a value. The provider would write 5.00 and 5 as 5.0.</summary>
    private sealed class DecimalMapping : SqliteDecimalTypeMapping
    {
        public DecimalMapping(string storeType)
            : base(new(new(typeof(decimal), jsonValueReaderWriter: DecimalInJson.Instance), storeType, dbType: System.Data.DbType.Decimal))
        {
        }

        private DecimalMapping(RelationalTypeMappingParameters parameters)
            : base(parameters)
        {
        }

        protected override RelationalTypeMapping Clone(RelationalTypeMappingParameters parameters) => new DecimalMapping(parameters);

        protected override string GenerateNonNullSqlLiteral(object value) => FormattableString.Invariant($"'{value}'");

        protected override void ConfigureParameter(DbParameter parameter)
        {
            if (parameter.Value is decimal number) parameter.Value = number.ToString(CultureInfo.InvariantCulture);
        }
    }
}
