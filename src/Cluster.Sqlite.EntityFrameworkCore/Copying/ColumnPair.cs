using System.Data.Common;
using System.Linq.Expressions;
using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Cluster.Sqlite.EntityFrameworkCore.Copying;

/// <summary>A column in both models. Both of its readers give a value of the type that the target's provider takes.</summary>
internal sealed class ColumnPair
{
    public ColumnPair(IColumn source, IColumn target)
    {
        Source = source;
        Name = target.Name;
        if (JsonDocuments.RootOf(target) is { } root)
        {
            var former = JsonDocuments.RootOf(source)!;
            ReadTarget = (reader, at) => reader.GetString(at);
            ReadSource = (reader, at) => JsonDocuments.Convert(reader.GetString(at), former, root);
            return;
        }

        var (from, to) = (source.PropertyMappings[0], target.PropertyMappings[0]);
        var (decode, encode) = (from.TypeMapping.Converter, to.TypeMapping.Converter);
        var read = ReaderOf(from.TypeMapping);
        bool isPadded = ServerMappings.IsPadded(from.TypeMapping.StoreTypeNameBase) && from.TypeMapping.ClrType != typeof(char);
        if (isPadded) read = WithoutPadding(read);
        Type = StoredType.Of(to.TypeMapping);
        ReadTarget = ReaderOf(to.TypeMapping);

        // The application's converter may give another result each time, as one that encrypts does.
        bool isStoredAlike = from.Property.GetValueConverter() is { } own && own.GetType() == to.Property.GetValueConverter()?.GetType()
            && decode?.ProviderClrType == encode?.ProviderClrType;
        ReadSource = isStoredAlike ? read : (reader, at) =>
        {
            object? value = decode is null ? read(reader, at) : decode.ConvertFromProvider(read(reader, at));
            return encode is null ? value : encode.ConvertToProvider(value);
        };
    }

    public IColumn Source { get; }

    public string Name { get; }

    public StoredType? Type { get; }

    public Func<DbDataReader, int, object?> ReadSource { get; }

    public Func<DbDataReader, int, object?> ReadTarget { get; }

    /// <summary>A save adds none either, and PostgreSQL leaves it out of lengths and concatenations.</summary>
    private static Func<DbDataReader, int, object?> WithoutPadding(Func<DbDataReader, int, object?> read) =>
        (reader, at) => read(reader, at) switch { string text => text.TrimEnd(' '), var other => other };

    private static Func<DbDataReader, int, object?> ReaderOf(RelationalTypeMapping mapping)
    {
        var (reader, at) = (Expression.Parameter(typeof(DbDataReader)), Expression.Parameter(typeof(int)));
        var method = mapping.GetDataReaderMethod();
        var value = mapping.CustomizeDataReaderExpression(Expression.Call(Expression.Convert(reader, method.DeclaringType!), method, at));
        return Expression.Lambda<Func<DbDataReader, int, object?>>(Expression.Convert(value, typeof(object)), reader, at).Compile();
    }
}
