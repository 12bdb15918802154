using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.EntityFrameworkCore.Sqlite.Update.Internal;
using Microsoft.EntityFrameworkCore.Update;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>The change of one row. It writes a new row version, and rounds values to their columns' precision.</summary>
internal sealed class RowChange : SqliteModificationCommand
{
    private RowChange(in ModificationCommandParameters parameters)
        : base(parameters)
    {
    }

    private RowChange(in NonTrackedModificationCommandParameters parameters)
        : base(parameters)
    {
    }

    protected override IColumnModification CreateColumnModification(in ColumnModificationParameters columnModificationParameters)
    {
        var given = columnModificationParameters;
        if (given.Entry is { } entry && RowVersion.Of(given.Column) is { } version)
        {
            var owner = SchemaCheck.OwnerOf(version, entry.Context.GetService<IRelationalConnection>());
            if (owner.Refusal is { } refusal) throw new NotSupportedException(refusal);
            if (owner.IsOurs && given.IsRead)
            {
                var (next, proposal) = version.Next();
                return new NewVersion(given, next, owner.IsIdle ? next : proposal);
            }
        }

        return given.IsWrite && StoredType.Of(given.TypeMapping) is { Rounds: true } type
            ? new Rounded(given, type)
            : base.CreateColumnModification(given);
    }

    internal sealed class Factory : SqliteModificationCommandFactory
    {
        public override IModificationCommand CreateModificationCommand(in ModificationCommandParameters modificationCommandParameters) =>
            new RowChange(modificationCommandParameters);

        public override INonTrackedModificationCommand CreateNonTrackedModificationCommand(
            in NonTrackedModificationCommandParameters modificationCommandParameters) => new RowChange(modificationCommandParameters);
    }

    /// <summary>It is read back too, so the entity gets it only if the save succeeds.</summary>
    private sealed class NewVersion(ColumnModificationParameters parameters, object next, object written) : ColumnModification(parameters)
    {
        private bool _isSharing;

        public override bool IsWrite => !_isSharing;

        /// <summary>RETURNING shows the proposal, from before the trigger.</summary>
        public override object? Value
        {
            get => OfModel(written);
            set => base.Value = OfModel(next);
        }

        /// <summary>EF Core would refuse two entities that write different values to a column that they share.</summary>
        public override void AddSharedColumnModification(IColumnModification modification)
        {
            _isSharing = true;
            base.AddSharedColumnModification(modification);
            _isSharing = false;
        }

        private object? OfModel(object stored) => TypeMapping?.Converter is { } converter ? converter.ConvertFromProvider(stored) : stored;
    }

    private sealed class Rounded(ColumnModificationParameters parameters, StoredType type) : ColumnModification(parameters)
    {
        /// <summary>An entity has the model's value. A migration, and a part of a JSON document, have the provider's.</summary>
        public override object? Value => base.Value switch
        {
            null => null,
            var value when Entry is not null && TypeMapping!.Converter is { } converter =>
                converter.ConvertFromProvider(type.Round(converter.ConvertToProvider(value)!)),
            var value => type.Round(value),
        };
    }
}
